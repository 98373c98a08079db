using DEngine.Network.Requests;
using DEngine.Protocol.Client;

namespace DEngine.Network.Service;

/// <summary>
/// Turns the outcome of a state machine's command into what its caller gets. A <see cref="PendingWrite{T}"/> calls it before it completes its task, so the
/// caller needs no second task for this. It runs on a thread that delivers other callers' responses too, so it must not block or run application code.
/// </summary>
internal interface IReplyInterpreter<T>
{
    /// <summary>Returns the caller's part of the reply to a command that is in the log.</summary>
    /// <exception cref="DEngineException">The reply reports an error.</exception>
    T Unwrap(T reply, CommandBuffer command);

    /// <summary>Returns how the metrics count a state machine's command, given the reply that <see cref="Unwrap"/> receives.</summary>
    RequestOutcome OutcomeOf(T reply) => RequestOutcome.Ok;
}
