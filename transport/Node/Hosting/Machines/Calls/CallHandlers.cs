using DEngine.Calls;

namespace DEngine;

/// <summary>What makes the calls of one service, for <see cref="EngineServices.Calls"/>. Give every node the same. See docs/guides/calls.md.</summary>
public sealed class CallHandlers
{
    private readonly List<CallBinding> _all = [];

    internal IReadOnlyList<CallBinding> All => _all;

    /// <summary>Adds the handler of one type of call.</summary>
    /// <param name="handler">Is used by many calls at once. The engine does not dispose of it.</param>
    /// <param name="options">Null: the defaults.</param>
    /// <exception cref="ArgumentException">That type has a handler already.</exception>
    public CallHandlers Add<TRequest, TAnswer>(ICallHandler<TRequest, TAnswer> handler, CallHandlerOptions? options = null)
        where TRequest : ICall<TAnswer>
    {
        ArgumentNullException.ThrowIfNull(handler);
        return Add<TRequest, TAnswer>(handler.CallAsync, options);
    }

    /// <summary>The same with a function.</summary>
    /// <param name="call">See <see cref="ICallHandler{TRequest, TAnswer}.CallAsync"/>.</param>
    /// <param name="options">Null: the defaults.</param>
    /// <exception cref="ArgumentException">That type has a handler already.</exception>
    public CallHandlers Add<TRequest, TAnswer>(Func<TRequest, CallAttempt, CancellationToken, Task<TAnswer>> call, CallHandlerOptions? options = null)
        where TRequest : ICall<TAnswer>
    {
        ArgumentNullException.ThrowIfNull(call);
        return With(new CallBinding(typeof(TRequest), options ?? new(), async (request, attempt, _, cancellationToken) =>
            await call((TRequest)request, attempt, cancellationToken).ConfigureAwait(false)));
    }

    internal CallHandlers With(CallBinding binding)
    {
        if (_all.Exists(known => known.Request == binding.Request)) throw new ArgumentException($"The call {binding.Request.Name} has two handlers, and can have only one.");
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
