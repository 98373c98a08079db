using System.Reflection;

namespace DEngine.Extensions.Tests;

/// <summary>A client that lets a test act before the calls of one method, or fail them.</summary>
public class Intercepted : DispatchProxy
{
    private Func<MethodInfo, object?[]?, object?> _call = null!;

    public static IKeyValueClient Before(IKeyValueClient inner, string method, Func<object?[], Task> act, int times = 1)
    {
        IKeyValueClient client = Create<IKeyValueClient, Intercepted>();
        ((Intercepted)client)._call = (called, arguments) =>
        {
            if (called.Name == method && Interlocked.Decrement(ref times) >= 0) Task.Run(() => act(arguments!)).GetAwaiter().GetResult();
            return called.Invoke(inner, BindingFlags.DoNotWrapExceptions, null, arguments, null);
        };
        return client;
    }

    /// <summary>Creates a client that switches to another store from the first call of a method on.</summary>
    public static IKeyValueClient Exchanged(IKeyValueClient inner, string method, IKeyValueClient other)
    {
        IKeyValueClient client = Create<IKeyValueClient, Intercepted>();
        ((Intercepted)client)._call = (called, arguments) =>
            called.Invoke(called.Name == method ? inner = other : inner, BindingFlags.DoNotWrapExceptions, null, arguments, null);
        return client;
    }

    /// <summary>Creates a client whose first transaction is applied, but whose response is lost.</summary>
    public static IKeyValueClient LosingOneResponse(IKeyValueClient inner) => Before(inner, nameof(inner.CommitAsync), async arguments =>
    {
        await inner.CommitAsync((Txn)arguments[0]!);
        throw new UnknownOutcomeException("The answer was lost.");
    });

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => _call(targetMethod!, args);
}
