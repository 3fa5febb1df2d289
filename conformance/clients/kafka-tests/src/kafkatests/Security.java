package kafkatests;

import java.io.IOException;
import java.lang.reflect.Field;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.ScramMechanism;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.internals.Plugin;
import org.apache.kafka.common.message.CreateAclsRequestData;
import org.apache.kafka.common.message.DeleteAclsRequestData;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.CreateAclsRequest;
import org.apache.kafka.common.requests.CreateAclsResponse;
import org.apache.kafka.common.requests.DeleteAclsRequest;
import org.apache.kafka.common.requests.DeleteAclsResponse;
import org.apache.kafka.common.security.authenticator.CredentialCache;
import org.apache.kafka.metadata.authorizer.StandardAcl;
import org.apache.kafka.security.CredentialProvider;
import org.apache.kafka.server.authorizer.AclCreateResult;
import org.apache.kafka.server.authorizer.AclDeleteResult;
import org.apache.kafka.server.authorizer.Authorizer;

/** Stand-ins that read ACLs and SCRAM credentials from a node's metadata, and change ACLs with requests. */
final class Security {
    static Object authorizerPlugin(Node node) throws ReflectiveOperationException {
        Object authorizer = Call.standIn(Authorizer.class, call -> switch (call.name()) {
            case "acls" -> node.metadata().currentImage().acls().acls().values().stream().map(StandardAcl::toBinding)
                .filter(call.<AclBindingFilter>arg(0)::matches).toList();
            case "createAcls" -> createAcls(call.arg(1)).map(CompletableFuture::completedFuture).toList();
            case "deleteAcls" -> deleteAcls(call.arg(1)).map(CompletableFuture::completedFuture).toList();
            default -> throw call.unsupported();
        });
        return Call.standIn(Plugin.class, call -> call.only("get", authorizer));
    }

    private static Stream<AclCreateResult> createAcls(List<AclBinding> acls) throws IOException {
        var data = new CreateAclsRequestData().setCreations(acls.stream().map(CreateAclsRequest::aclCreation).toList());
        var response = (CreateAclsResponse) Node.sendAsSuperUser(new CreateAclsRequest.Builder(data).build());
        return response.results().stream().map(result -> result.errorCode() == 0 ? AclCreateResult.SUCCESS
            : new AclCreateResult(Errors.forCode(result.errorCode()).exception(result.errorMessage())));
    }

    private static Stream<AclDeleteResult> deleteAcls(List<AclBindingFilter> filters) throws IOException {
        var data = new DeleteAclsRequestData()
            .setFilters(filters.stream().map(DeleteAclsRequest::deleteAclsFilter).toList());
        var response = (DeleteAclsResponse) Node.sendAsSuperUser(new DeleteAclsRequest.Builder(data).build());
        return response.filterResults().stream().map(result -> result.errorCode() == 0
            ? new AclDeleteResult(result.matchingAcls().stream().map(DeleteAclsResponse::aclBinding)
                .map(AclDeleteResult.AclBindingDeleteResult::new).toList())
            : new AclDeleteResult(Errors.forCode(result.errorCode()).exception(result.errorMessage())));
    }

    static CredentialProvider credentialProvider(Node node) throws ReflectiveOperationException {
        Object cache = Call.standIn(CredentialCache.class, byMechanism -> byMechanism.only("cache",
            byMechanism.standIn(byUser -> byUser.only("get", credential(node, byMechanism.arg(0), byUser.arg(0))))));
        CredentialProvider provider = new CredentialProvider(List.of(), null);
        Field field = CredentialProvider.class.getField("credentialCache");
        field.setAccessible(true);
        field.set(provider, cache);
        return provider;
    }

    private static Object credential(Node node, String mechanism, String user) throws IOException {
        var stored = node.metadata().currentImage().scram().mechanisms()
            .getOrDefault(ScramMechanism.fromMechanismName(mechanism), Map.of()).get(user);
        return stored == null ? null : stored.toCredential();
    }
}
