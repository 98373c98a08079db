using DEngine.Network.Service;
using DEngine.Protocol.Messages;

namespace DEngine.Engine;

/// <summary>Determines whether the node is ready to serve requests, and explains why if it is not. Thread-safe.</summary>
internal sealed class NodeReadiness(
    NodeContext context, ClusterView view, StoreService service, NodeCondition condition, EngineObserver observer, SlowDiskLog slowDisk, StopState stop)
{
    /// <summary>The time limit for a readiness check. Probes usually time out after one second.</summary>
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromMilliseconds(600);

    private static readonly TimeSpan StatusTimeout = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan CatchUpTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ReadinessPause = TimeSpan.FromMilliseconds(50);

    /// <summary>The latest status request. Probes share it while it is pending, so that requests do not pile up in front of a hung event loop.</summary>
    private volatile Task<EngineStatus>? _probedStatus;

    /// <summary>Why this node is not ready, as far as it knows without asking another.</summary>
    public string? KnownProblem => condition.WhyWaiting ?? condition.WhyNoVote ?? WhyHalted;

    /// <summary>The reason why a state machine keeps this node from being ready, although its store may serve requests, or null if none does.</summary>
    private string? WhyHalted => observer.LoneHalt is { } halt ? $"{halt.Describe()} {service.Loop.Counters.LoneRepair}".TrimEnd() : null;

    /// <inheritdoc cref="EmbeddedEngine.GetReadinessAsync"/>
    public async Task<Readiness> GetReadinessAsync(CancellationToken cancellationToken)
    {
        // Check for halts last, because only a node that has caught up has applied the commands that may halt a state machine.
        Readiness ofStore = await GetStoreReadinessAsync(cancellationToken).ConfigureAwait(false);
        return ofStore.IsReady && WhyHalted is { } reason ? new Readiness(null, reason) : ofStore;
    }

    /// <summary>Whether the node is ready, apart from the application's state machines.</summary>
    public async Task<Readiness> GetStoreReadinessAsync(CancellationToken cancellationToken)
    {
        Readiness readiness = await CheckReadinessAsync(ProbeTimeout, cancellationToken).ConfigureAwait(false);
        if (readiness.IsReady || stop.IsStopping || view.Standing != EngineStatus.MemberStanding) return readiness;
        readiness = new Readiness(null, readiness.Reason + slowDisk.Describe(context.Clock.Now));
        try
        {
            if (_probedStatus is not { IsCompleted: false } asked) _probedStatus = asked = view.GetStatusAsync(CancellationToken.None);
            EngineStatus status = await asked.WaitAsync(StatusTimeout, cancellationToken).ConfigureAwait(false);
            return new Readiness(null, readiness.Reason + condition.DescribeVoters(status, ProbeTimeout));
        }
        catch (Exception failure) when (failure is TimeoutException or NotReadyException)
        {
            return readiness;
        }
    }

    /// <inheritdoc cref="EmbeddedEngine.WaitReadyAsync"/>
    public async Task<LeaderInfo> WaitReadyAsync(CancellationToken cancellationToken)
    {
        string? reason = null;
        try
        {
            while (true)
            {
                Readiness readiness = await CheckReadinessAsync(CatchUpTimeout, cancellationToken).ConfigureAwait(false);
                if (readiness.IsReady) return readiness.Leader;
                if (stop.IsStopping) throw new NotReadyException(NodeCondition.Stopped);
                reason = readiness.Reason;
                await Task.Delay(ReadinessPause, cancellationToken).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException cancelled) when (cancellationToken.IsCancellationRequested)
        {
            throw new OperationCanceledException(
                $"Node {context.NodeId} was not ready in time. {condition.WhyWaiting ?? reason ?? DescribeLag()}", cancelled, cancellationToken);
        }
    }

    private async Task<Readiness> CheckReadinessAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (stop.IsStopping) return new Readiness(null, NodeCondition.Stopped);
        if (condition.WhyNotReady is { } known) return new Readiness(null, known);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(timeout);
        try
        {
            if (!context.Metrics.IsWitness) _ = await service.CatchUpAsync(limit.Token).ConfigureAwait(false);

            // Check this after catching up, which may have brought the entry that removes this node's vote.
            if (condition.WhyNoVote is { } voteless) return new Readiness(null, voteless);

            // A founding member can catch up before the log has recorded its data directory, and serves no eventual read until then.
            if (!context.Metrics.IsWitness && !service.Loop.Admits(ReadConsistency.Eventual)) return new Readiness(null, condition.WhyWaiting ?? DescribeLag());
            return view.Leader is { } leader ? new Readiness(leader, null) : new Readiness(null, condition.WhyWaiting ?? DescribeLag());
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return new Readiness(null, condition.WhyWaiting ?? DescribeLag());
        }
        catch (DEngineException rejected)
        {
            return new Readiness(null, rejected.Message);
        }
    }

    private string DescribeLag() => view.IsLeader
        ? "This node is the leader, but a majority did not confirm its leadership in time, or it has not yet applied all committed entries."
        : $"This node has applied the log up to entry {context.Metrics.AppliedIndex}, and has not caught up with what its leader has committed. "
            + (condition.WhyBehind ?? "Unless the node is partitioned, the leader is sending it entries or preparing a snapshot for it.");
}
