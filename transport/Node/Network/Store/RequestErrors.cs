using DEngine.Core.EventLoop;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Messages;

namespace DEngine.Network.Service;

/// <summary>Creates the errors that explain why a request has failed, based on what the node knows about itself. Thread-safe.</summary>
/// <param name="timeout">How long a request waits for a leader.</param>
/// <param name="whyRejected">Returns why waiting on this node does not help, or null while requests are accepted.</param>
/// <param name="whyNotReady">Returns why requests are kept waiting, or null if the node knows no reason.</param>
/// <param name="leader">Returns the leader that the node knows.</param>
internal sealed class RequestErrors(TimeSpan timeout, Func<string?> whyRejected, Func<string?> whyNotReady, Func<LeaderInfo?> leader)
{
    public const string Stopped = "This node is stopping or has stopped.";

    public TimeSpan Timeout => timeout;

    /// <summary>Returns the error for a read of a store that has been closed, or has been released to install a snapshot.</summary>
    public static NotReadyException OfUnavailableStore(ObjectDisposedException cause) => new(cause is StoreReleasedException ? cause.Message : Stopped);

    public static InvalidRequestException NoStore() => new("This node has no key-value store: storage.state_machine is \"none\".");

    /// <summary>Returns the error for a request that could not be posted, or null if the event loop has accepted it.</summary>
    public static DEngineException? Of(PostResult posted) =>
        posted == PostResult.Accepted ? null
        : posted == PostResult.Full ? new OverloadedException(
            "Too many requests are waiting on this node. Nothing was written. Send fewer concurrent requests, and retry.")
        : new NotReadyException(Stopped);

    /// <summary>
    /// Returns the error for a node that rejects requests, or null if it accepts them. The event loop would reject them too, but without the reason, and
    /// callers would retry until they time out.
    /// </summary>
    public DEngineException? Rejection() => whyRejected() is { } reason ? new NotReadyException(reason) : null;

    public DEngineException Of(ReadStatus status) => status switch
    {
        ReadStatus.Overloaded => new OverloadedException("Too many reads are waiting on this node."),
        ReadStatus.Stopping => new NotReadyException(Stopped),
        _ => CreateNotAcceptedError("read"),
    };

    /// <param name="rejection">The rejection of a write.</param>
    /// <param name="fence">See <see cref="RequestContext.Fence"/>.</param>
    /// <param name="cancellationToken">The caller's cancellation token.</param>
    public Exception Of(Rejection rejection, long fence, CancellationToken cancellationToken)
    {
        if (rejection.Status != CommandStatus.NoLeader) return rejection.ToException();
        if (cancellationToken.IsCancellationRequested)
            return new OperationCanceledException(
                "The write was canceled before a leader accepted it. It was not applied, and will not be.", cancellationToken);

        // The rejection is from the last attempt. Whatever has happened to this node since then takes precedence.
        if (fence != 0 && (rejection.IsNoLeader() || leader()?.Term != fence))
        {
            return new NoLeaderException(
                $"Nothing was written: this leader service was started in term {fence}, and its node is no longer the leader of that term or cannot reach a "
                + "majority. A leader service may write only while its node is the leader. Let the service exit.", leader());
        }

        return rejection.IsNoLeader() ? CreateNotAcceptedError("write") : Rejection() ?? rejection.ToException(leader());
    }

    /// <inheritdoc cref="Of(Protocol.Messages.Rejection, long, CancellationToken)" path="/param"/>
    public static UnknownOutcomeException UnknownOutcome(long fence, CancellationToken cancellationToken) =>
        cancellationToken.IsCancellationRequested
            ? new("The outcome is unknown, because the caller stopped waiting: "
                + "the write may have been applied, or may still be.", new OperationCanceledException(cancellationToken))
        : fence != 0 ? new($"The outcome is unknown, because no response arrived while this node was the leader in term {fence}: "
            + "the write may have been applied, or may still be, but not after any write of a later leader.")
        : new("The outcome is unknown, because the request timed out: the write may have been applied, or may still be.");

    /// <summary>The error of a write that timed out in <see cref="UnappliedWrites"/>.</summary>
    public UnknownOutcomeException NotApplied() => new(
        $"The leader processed the write, but this node did not apply it within {timeout.TotalSeconds:0.###} s, because it lags behind the leader or is "
        + "stopping. The write may have taken effect. Read the current state on another node before you retry it.");

    private DEngineException CreateNotAcceptedError(string what)
    {
        if (Rejection() is { } rejection) return rejection;
        LeaderInfo? known = leader();
        string reason = whyNotReady() ?? $"The last known leader, node {known?.NodeId}, did not respond: fewer than a majority of the voters may be up.";
        return new NoLeaderException($"No leader accepted the {what} within {timeout.TotalSeconds:0.###} s. {reason}", known);
    }
}
