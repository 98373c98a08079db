using DEngine.Configuration;
using DEngine.Connection;
using DEngine.Network.Service;
using DEngine.Protocol.Identity;
using DEngine.Store;

namespace DEngine.Engine;

/// <summary>A read-only view of what this node knows about itself and its cluster. Thread-safe.</summary>
internal sealed class ClusterView(NodeContext context, ClusterBoard board, StatusReport report, StoreService service, LoopCalls loop, StopState stop)
{
    public uint NodeId => context.NodeId;

    public DEngineOptions Options => context.Options;

    public EngineMetrics Metrics => context.Metrics;

    public LeaderInfo? Leader => board.Current.Leader;

    public bool IsLeader => Leader?.NodeId == NodeId;

    /// <inheritdoc cref="EmbeddedEngine.MembershipState"/>
    public string Standing => StatusReport.NameOf(service.Loop.Counters.Standing);

    public bool HasStopped => stop.Completion.IsCompleted;

    /// <summary>The lineage to which this node's revisions belong.</summary>
    public HistoryId History => service.Loop.Counters.Members.History;

    public IAsyncEnumerable<LeaderChange> LeaderChanges => board.Leaders;

    public IAsyncEnumerable<IReadOnlyList<MemberDescription>> MembershipChanges => board.Members;

    /// <summary>The options with which this node connects to other nodes.</summary>
    public required ConnectionOptions Dialing { get; init; }

    /// <summary>How long a remote watch stays open on a node that has no leader.</summary>
    public TimeSpan LeaderlessWatchTimeout => TimeSpan.FromMilliseconds(Options.Election.ElectionTimeoutMaxMs) * WatchGuard.UnconfirmedTimeoutsMax;

    /// <inheritdoc cref="EmbeddedEngine.GetStatusAsync"/>
    public Task<EngineStatus> GetStatusAsync(CancellationToken cancellationToken) => loop.AskAsync(report.Of, cancellationToken);

    /// <summary>Returns false if the node is a witness.</summary>
    public bool ServesClients(uint node) => board.Members.Current?.Any(member => member.Id == node && member.IsWitness) != true;

    /// <summary>
    /// Returns the members, including every change that had completed when this method was called. A witness cannot catch up, so it returns what it knows.
    /// </summary>
    public async Task<IReadOnlyList<EngineMember>> GetCurrentMembersAsync(CancellationToken cancellationToken)
    {
        if (!Metrics.IsWitness) _ = await service.CatchUpAsync(cancellationToken).ConfigureAwait(false);
        return (await GetStatusAsync(cancellationToken).ConfigureAwait(false)).Members;
    }

    /// <summary>Returns the committed members, and the index of the entry that established them. Waits while a membership change is in progress.</summary>
    public async Task<(IReadOnlyList<EngineMember> Members, long Index)> GetCommittedMembersAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            (EngineStatus status, long index, bool isJoint) = await loop.AskAsync(
                (running, now) => (report.Of(running, now), running.Raft.MembershipIndex, running.Raft.Membership.IsJoint), cancellationToken)
                    .ConfigureAwait(false);
            if (index <= status.CommitIndex && !isJoint) return (status.Members, index);
            await Task.Delay(LoopCalls.Pause, cancellationToken).ConfigureAwait(false);
        }
    }
}
