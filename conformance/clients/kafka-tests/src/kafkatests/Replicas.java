package kafkatests;

import java.io.File;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import kafka.cluster.Partition;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.metadata.LeaderAndIsr;
import org.apache.kafka.storage.internals.log.LogConfig;
import org.apache.kafka.storage.internals.log.UnifiedLog;
import scala.jdk.javaapi.CollectionConverters;

/** Stand-ins for a broker's replicas. A replica exists if its directory does, and its offsets come from the metrics. */
record Replicas(Node node, TopicPartition partition, File directory) {
    /** Implements ReplicaManager and LogManager. */
    static Object manager(Node node, Call call) throws Exception {
        List<File> logDirs = node.config().logDirs().stream().map(File::new).map(File::getAbsoluteFile).toList();
        if (call.name().equals("liveLogDirs")) {
            return CollectionConverters.asScala(logDirs).toList();
        }
        if (!(call.arg(0) instanceof TopicPartition partition)) {
            return Servers.get(node, call);
        }
        boolean isFuture = call.name().equals("futureLocalLogOrException") || Boolean.TRUE.equals(call.arg(1));
        Optional<Replicas> replica = find(logDirs, partition, isFuture).map(it -> new Replicas(node, partition, it));
        Object log = replica.isEmpty() ? null : Call.standIn(UnifiedLog.class, replica.get()::log);
        Object state = replica.isEmpty() ? null : Call.standIn(Partition.class, it -> replica.get().state(it, log));
        return switch (call.name()) {
            case "getLog", "localLog" -> call.option(log);
            case "localLogOrException", "futureLocalLogOrException" -> Objects.requireNonNull(log);
            case "onlinePartition" -> call.option(state);
            case "getPartitionOrException" -> Objects.requireNonNull(state);
            default -> throw call.unsupported();
        };
    }

    private static Optional<File> find(List<File> logDirs, TopicPartition partition, boolean isFuture) {
        List<File> files = logDirs.stream().map(File::listFiles).filter(Objects::nonNull).flatMap(Stream::of).toList();
        String futureName = Pattern.quote(partition.toString()) + "\\..*-future";
        Optional<File> future = files.stream().filter(it -> it.getName().matches(futureName)).findAny();
        if (isFuture) {
            return future;
        }
        // A move ends with two renames, so a listing can find only the future log. Kafka's replica never disappears.
        return files.stream().filter(it -> it.getName().equals(partition.toString())).findAny().or(() -> future);
    }

    private Object log(Call call) throws IOException {
        return switch (call.name()) {
            case "dir" -> directory;
            case "parentDir" -> directory.getParent();
            case "topicPartition" -> partition;
            case "logStartOffset" -> metric("log_start_offset");
            case "logEndOffset" -> metric("log_end_offset");
            case "highWatermark" -> metric("high_watermark");
            case "config" -> LogConfig.fromProps(
                node.config().extractLogConfigMap(), node.metadata().topicConfig(partition.topic()));
            default -> throw call.unsupported();
        };
    }

    private Object state(Call call, Object log) throws IOException {
        Optional<LeaderAndIsr> state = node.metadata().getLeaderAndIsr(partition.topic(), partition.partition());
        int leader = state.map(LeaderAndIsr::leader).orElse(-1);
        boolean isLeader = node.isRunning() && leader == node.id();
        return switch (call.name()) {
            case "isLeader" -> isLeader;
            case "leaderLogIfLocal" -> call.option(isLeader ? log : null);
            case "log" -> call.option(log);
            case "localLogOrException" -> log;
            case "leaderIdIfLocal" -> call.option(isLeader ? leader : null);
            case "leaderReplicaIdOpt" -> call.option(leader < 0 ? null : leader);
            case "getLeaderEpoch" -> state.orElseThrow().leaderEpoch();
            case "inSyncReplicaIds" -> CollectionConverters.asScala(state.orElseThrow().isr()).toSet();
            default -> throw call.unsupported();
        };
    }

    private long metric(String name) throws IOException {
        if (!node.isRunning()) {
            throw CurrentTest.explain("needs the log of a stopped broker");
        }
        return node.metric(
            "partition_%s{topic=\"%s\",partition=\"%d\"}".formatted(name, partition.topic(), partition.partition()));
    }
}
