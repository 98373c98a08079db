using DEngine.Calls;

namespace DEngine;

/// <summary>
/// Holds the handlers that make one service's external calls (its requests to other systems). Add this object to <see cref="EngineServices.Calls"/>, and
/// register the same handlers on every node. See docs/guides/calls.md.
/// </summary>
public sealed class CallHandlers
{
    private readonly List<CallBinding> _all = [];

    internal IReadOnlyList<CallBinding> All => _all;

    /// <summary>Adds the handler for one type of external call (a service's request to another system).</summary>
    /// <param name="handler">The handler. It is called concurrently, and the engine does not dispose of it.</param>
    /// <param name="options">The concurrency, retry and timeout options, or null for the defaults.</param>
    /// <exception cref="ArgumentException">A handler is already registered for this type of call.</exception>
    public CallHandlers Add<TRequest, TAnswer>(ICallHandler<TRequest, TAnswer> handler, CallHandlerOptions? options = null)
        where TRequest : ICall<TAnswer>
    {
        ArgumentNullException.ThrowIfNull(handler);
        return Add<TRequest, TAnswer>(handler.CallAsync, options);
    }

    /// <summary>Adds a delegate as the handler for one type of external call (a service's request to another system).</summary>
    /// <param name="call">The delegate that makes one attempt. It is called concurrently. See <see cref="ICallHandler{TRequest, TAnswer}.CallAsync"/>.</param>
    /// <param name="options">The concurrency, retry and timeout options, or null for the defaults.</param>
    /// <exception cref="ArgumentException">A handler is already registered for this type of call.</exception>
    public CallHandlers Add<TRequest, TAnswer>(Func<TRequest, CallAttempt, CancellationToken, Task<TAnswer>> call, CallHandlerOptions? options = null)
        where TRequest : ICall<TAnswer>
    {
        ArgumentNullException.ThrowIfNull(call);
        return With(new CallBinding(typeof(TRequest), options ?? new(), async (request, attempt, _, cancellationToken) =>
            await call((TRequest)request, attempt, cancellationToken).ConfigureAwait(false)));
    }

    internal CallHandlers With(CallBinding binding)
    {
        if (_all.Exists(known => known.Request == binding.Request))
            throw new ArgumentException($"The external call {binding.Request.Name} already has a handler, and can have only one.");
        _all.Add(binding);
        return this;
    }

    internal CallHandlers Copy()
    {
        var copy = new CallHandlers();
        copy._all.AddRange(_all);
        return copy;
    }
}
