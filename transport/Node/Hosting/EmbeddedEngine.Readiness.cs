using DEngine.Engine;

namespace DEngine;

public sealed partial class EmbeddedEngine
{
    /// <summary>Probes give up after a second, as a rule.</summary>
    private static readonly TimeSpan ProbePatience = TimeSpan.FromMilliseconds(600);

    private static readonly TimeSpan StatusPatience = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan CatchUpPatience = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ReadinessPause = TimeSpan.FromMilliseconds(50);

    /// <summary>Probes share it while it is unanswered, so that they do not pile up before a loop that hangs.</summary>
    private readonly SlowDiskLog _slowDisk;
    private volatile Task<EngineStatus>? _probedStatus;

    /// <summary>
    /// Whether this node serves: its directory counts, it lacks nothing, its disk takes deletions at least, it reaches a leader, and what was committed when this was
    /// called is applied here within 0.6 s. Health checks, <c>/readyz</c> and <see cref="WaitReadyAsync"/> all ask this.
    /// A witness has nothing to apply: it is ready while it can vote.
    /// </summary>
    public async Task<Readiness> GetReadinessAsync(CancellationToken cancellationToken = default)
    {
        Readiness readiness = await JudgeReadinessAsync(ProbePatience, cancellationToken).ConfigureAwait(false);
        if (readiness.IsReady || IsStopping || Standing != EngineStatus.MemberStanding) return readiness;
        readiness = new Readiness(null, readiness.Reason + _slowDisk.Describe(_clock.Now));
        try
        {
            if (_probedStatus is not { IsCompleted: false } asked) _probedStatus = asked = GetStatusAsync(CancellationToken.None);
            EngineStatus status = await asked.WaitAsync(StatusPatience, cancellationToken).ConfigureAwait(false);
            return new Readiness(null, readiness.Reason + _condition.DescribeVoters(status, ProbePatience));
        }
        catch (Exception unanswered) when (unanswered is TimeoutException or NotReadyException)
        {
            return readiness;
        }
    }

    /// <summary>
    /// Waits until the node is ready (<see cref="GetReadinessAsync"/>), however long it takes to catch up.
    /// </summary>
    /// <returns>The leader.</returns>
    /// <exception cref="NotReadyException">The node is stopping or has stopped.</exception>
    /// <exception cref="OperationCanceledException">Cancelled before; the message says what the node was waiting for.</exception>
    public async Task<LeaderInfo> WaitReadyAsync(CancellationToken cancellationToken = default)
    {
        string? reason = null;
        try
        {
            while (true)
            {
                Readiness readiness = await JudgeReadinessAsync(CatchUpPatience, cancellationToken).ConfigureAwait(false);
                if (readiness.IsReady) return readiness.Leader;
                if (IsStopping) throw new NotReadyException(NodeCondition.Stopped);
                reason = readiness.Reason;
                await Task.Delay(ReadinessPause, cancellationToken).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException cancelled) when (cancellationToken.IsCancellationRequested)
        {
            throw new OperationCanceledException($"Node {NodeId} was not ready in time. {_condition.WhyNotReady ?? reason ?? Behind()}", cancelled, cancellationToken);
        }
    }

    private async Task<Readiness> JudgeReadinessAsync(TimeSpan patience, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (IsStopping) return new Readiness(null, NodeCondition.Stopped);
        if (_condition.WhyNotReady is { } known) return new Readiness(null, known);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(patience);
        try
        {
            if (!Metrics.IsWitness) _ = await Service.CatchUpAsync(limit.Token).ConfigureAwait(false);
            return Leader is { } leader ? new Readiness(leader, null) : new Readiness(null, _condition.WhyNotReady ?? Behind());
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return new Readiness(null, _condition.WhyNotReady ?? Behind());
        }
        catch (DEngineException refused)
        {
            return new Readiness(null, refused.Message);
        }
    }

    private string Behind() => IsLeader
        ? "This node leads, and no majority has confirmed that in time, or it has not applied what is committed."
        : $"This node has applied the log up to entry {Metrics.AppliedIndex}, and has not caught up with what its leader has committed. "
            + (_condition.WhyBehind ?? "That passes by itself, unless it is cut off from the leader.");

    /// <summary>A peer that refuses this node, and why, where that may be the reason that it knows no leader.</summary>
    private string? RefusalByPeer()
    {
        foreach (Configuration.ClusterMember member in _options.Cluster.InitialCluster)
        {
            if (_observer.RefusalOf(member.Id) is { } refusal) return $"Node {member.Id} refuses this node: {refusal}.";
        }

        return _membersLog.WhyNotJoined;
    }

    private void OnSyncTimed(TimeSpan duration)
    {
        _slowDisk.OnSync(duration, _clock.Now);
        Metrics.RecordSync(duration);
    }
}
