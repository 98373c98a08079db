using DEngine.Configuration;
using DEngine.Connection;
using DEngine.Network.Service;
using DEngine.Protocol.Identity;
using DEngine.Store;

namespace DEngine.Engine;

/// <summary>What this node knows of itself and of its cluster. It changes nothing. Any thread.</summary>
internal sealed class ClusterView(NodeContext context, ClusterBoard board, StatusReport report, StoreService service, LoopCalls loop, StopState stop)
{
    public uint NodeId => context.NodeId;

    public DEngineOptions Options => context.Options;

    public EngineMetrics Metrics => context.Metrics;

    public LeaderInfo? Leader => board.Current.Leader;

    public bool IsLeader => Leader?.NodeId == NodeId;

    /// <inheritdoc cref="EmbeddedEngine.Standing"/>
    public string Standing => StatusReport.NameOf(service.Loop.Counters.Standing);

    public bool HasStopped => stop.Completion.IsCompleted;

    /// <summary>What this node's revisions belong to.</summary>
    public HistoryId History => service.Loop.Counters.Members.History;

    public IAsyncEnumerable<LeaderChange> LeaderChanges => board.Leaders;

    public IAsyncEnumerable<IReadOnlyList<MemberDescription>> MembershipChanges => board.Members;

    /// <summary>How this node dials another one.</summary>
    public required ConnectionOptions Dialing { get; init; }

    /// <summary>How long a remote watch stays at a node that has no leader.</summary>
    public TimeSpan WatchPatience => TimeSpan.FromMilliseconds(Options.Election.ElectionTimeoutMaxMs) * WatchGuard.UnconfirmedTimeoutsMax;

    /// <inheritdoc cref="EmbeddedEngine.GetStatusAsync"/>
    public Task<EngineStatus> GetStatusAsync(CancellationToken cancellationToken) => loop.AskAsync(report.Of, cancellationToken);

    /// <summary>False for a witness.</summary>
    public bool ServesClients(uint node) => board.Members.Current?.Any(member => member.Id == node && member.IsWitness) != true;

    /// <summary>The members, with every change that was done when this was called. A witness cannot catch up, and says what it knows.</summary>
    public async Task<IReadOnlyList<EngineMember>> GetCurrentMembersAsync(CancellationToken cancellationToken)
    {
        if (!Metrics.IsWitness) _ = await service.CatchUpAsync(cancellationToken).ConfigureAwait(false);
        return (await GetStatusAsync(cancellationToken).ConfigureAwait(false)).Members;
    }

    /// <summary>The committed members, and the index of the entry that made them so. Waits while a change is under way.</summary>
    public async Task<(IReadOnlyList<EngineMember> Members, long Index)> GetCommittedMembersAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            (EngineStatus status, long index, bool isJoint) = await loop.AskAsync(
                (running, now) => (report.Of(running, now), running.Raft.MembershipIndex, running.Raft.Membership.IsJoint), cancellationToken).ConfigureAwait(false);
            if (index <= status.CommitIndex && !isJoint) return (status.Members, index);
            await Task.Delay(LoopCalls.Pause, cancellationToken).ConfigureAwait(false);
        }
    }
}
