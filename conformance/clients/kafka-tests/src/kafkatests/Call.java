package kafkatests;

import static net.bytebuddy.matcher.ElementMatchers.isDeclaredBy;
import static net.bytebuddy.matcher.ElementMatchers.isEquals;
import static net.bytebuddy.matcher.ElementMatchers.isHashCode;
import static net.bytebuddy.matcher.ElementMatchers.isPublic;
import static net.bytebuddy.matcher.ElementMatchers.isToString;
import static net.bytebuddy.matcher.ElementMatchers.not;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import net.bytebuddy.ByteBuddy;
import net.bytebuddy.description.modifier.Visibility;
import net.bytebuddy.dynamic.scaffold.TypeValidation;
import net.bytebuddy.dynamic.scaffold.subclass.ConstructorStrategy;
import net.bytebuddy.implementation.InvocationHandlerAdapter;
import org.apache.kafka.common.KafkaException;
import org.objenesis.ObjenesisHelper;

/**
 * A test's call to a method of Kafka's server, or to a <i>stand-in</i>: an object that has the type of one of the
 * server's components, and implements a few of its methods with what Ottla exposes.
 */
record Call(Method method, Object[] args) {
    interface Handler {
        Object handle(Call call) throws Exception;
    }

    private static final Map<Class<?>, Class<?>> SUBCLASSES = new ConcurrentHashMap<>();

    String name() {
        return method.getName();
    }

    /** Returns an argument, or null if the call has too few. */
    @SuppressWarnings("unchecked")
    <T> T arg(int index) {
        return args == null || index >= args.length ? null : (T) args[index];
    }

    /** Returns the exception for a method that has no counterpart outside Ottla's process. */
    KafkaException unsupported() {
        return CurrentTest.explain("needs " + method.getDeclaringClass().getSimpleName() + "." + name());
    }

    /** Returns the value if the called method has this name, and throws otherwise. */
    Object only(String name, Object value) {
        if (!name().equals(name)) {
            throw unsupported();
        }
        return value;
    }

    /** Wraps a nullable value in the Scala or Java option type that the method returns. */
    Object option(Object value) {
        return method.getReturnType() == scala.Option.class ? scala.Option.apply(value) : Optional.ofNullable(value);
    }

    /** Returns a stand-in of the type that the method returns. */
    Object standIn(Handler handler) throws ReflectiveOperationException {
        return standIn(method.getReturnType(), handler);
    }

    static Object standIn(Class<?> type, Handler handler) throws ReflectiveOperationException {
        Class<?> subclass = SUBCLASSES.computeIfAbsent(type, Call::subclass);
        Object instance = ObjenesisHelper.newInstance(subclass);
        subclass.getField("handler").set(instance, (InvocationHandler) (self, method, args) -> {
            // Scala compiles a default argument to a method. All the flags that the tests omit default to false.
            boolean isOmittedFlag = method.getName().contains("$default$") && method.getReturnType() == boolean.class;
            return isOmittedFlag ? false : handler.handle(new Call(method, args));
        });
        return instance;
    }

    private static Class<?> subclass(Class<?> type) {
        return new ByteBuddy().with(TypeValidation.DISABLED)
            .subclass(type, ConstructorStrategy.Default.NO_CONSTRUCTORS)
            .name("kafkatests.StandIn" + type.getSimpleName())
            .defineField("handler", InvocationHandler.class, Visibility.PUBLIC)
            .method(isPublic().and(not(isDeclaredBy(Object.class).or(isEquals()).or(isHashCode()).or(isToString()))))
            .intercept(InvocationHandlerAdapter.toField("handler"))
            .make().load(Call.class.getClassLoader()).getLoaded();
    }
}
