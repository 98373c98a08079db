using DEngine.Configuration;
using DEngine.Core.Identity;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Core.Recovery;
using DEngine.Core.Replication;
using DEngine.Core.StateMachine;
using DEngine.Engine;
using DEngine.Engine.Texts;
using DEngine.Network;
using DEngine.Network.Access;
using DEngine.Network.Peers;
using DEngine.Network.Service;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Runtime.EventLoop;
using DEngine.StateMachines;
using DEngine.Store;
using DEngine.Threads;
using Microsoft.Extensions.Logging;

namespace DEngine;

/// <summary>
/// One node of a cluster inside the application's process: consensus, storage and network on threads of their own. Any thread may call it. Start it
/// once, use <see cref="Client"/>, stop it with <see cref="StopAsync"/> or by disposing of it.
/// </summary>
public sealed partial class EmbeddedEngine : IAsyncDisposable, IDisposable
{
    private readonly DEngineOptions _options;
    private readonly EngineServices _services;
    private readonly ILogger _log;
    private readonly MonotonicClock _clock = new();
    private readonly ClusterBoard _board;
    private readonly EngineObserver _observer;
    private readonly MembersLog _membersLog;
    private readonly EngineClient _client;

    /// <summary>Null: the node has no store.</summary>
    private readonly WatchHub? _watches;
    private readonly NodeCondition _condition;
    private readonly NodeLoop _loop;
    private readonly PeerNetwork _network;
    private readonly TcpPort _port;
    private readonly EngineStorage _storage;
    private Task _dispatching = Task.CompletedTask;

    /// <summary>
    /// Another node leads, or none is known any more. Raised on a thread of the pool, one change at a time; an exception of a handler is logged and goes no
    /// further. When the node stops or fails, the last change says that no leader is known; a stop waits for its handlers, 1 s at most, before it hands
    /// leadership over.
    /// </summary>
    public event EventHandler<LeaderChange>? LeaderChanged;

    /// <summary>This node's number.</summary>
    public uint NodeId => _options.Cluster.NodeId;

    /// <summary>What the node was started with. Read only.</summary>
    public DEngineOptions Options => _options;

    /// <summary>The replicated store, through this node.</summary>
    public IKeyValueClient Client => _client;

    /// <summary>The leader as this node knows it, or null.</summary>
    public LeaderInfo? Leader => _board.Current.Leader;

    /// <summary>How long a remote watch stays at a node that has no leader.</summary>
    internal TimeSpan WatchPatience => TimeSpan.FromMilliseconds(_options.Election.ElectionTimeoutMaxMs) * Store.WatchGuard.UnconfirmedTimeoutsMax;

    /// <summary>Whether this node leads, as far as it knows. False as soon as it stops or fails.</summary>
    public bool IsLeader => Leader?.NodeId == NodeId;

    /// <summary>As <see cref="EngineStatus.Standing"/>, without waiting. Unless it is "member", an eventual read may show data of any age, or none.</summary>
    public string Standing => NameOf(_loop.Counters.Standing);

    /// <summary>Numbers about this node.</summary>
    public EngineMetrics Metrics { get; }

    /// <summary>
    /// The leader now, then every change of it. A watcher that does not keep up misses older changes, never the newest. Ends when the node stops.
    /// </summary>
    public IAsyncEnumerable<LeaderChange> LeaderChanges => _board.Leaders;

    /// <summary>The committed members in order of id, as soon as this node knows any, then after every change. Else as <see cref="LeaderChanges"/>.</summary>
    public IAsyncEnumerable<IReadOnlyList<MemberDescription>> MembershipChanges => _board.Members;

    /// <summary>Where every face sends its requests.</summary>
    internal StoreService Service { get; }

    /// <inheritdoc cref="Core.Service.ReadRule.Strong"/>
    internal ReadConsistency StrongConsistency => Service.Reads.Strong;

    /// <summary>The revision of the last change that this node has applied; 1 without a store.</summary>
    /// <exception cref="NotReadyException">The node has stopped.</exception>
    internal long StoreRevision => _watches?.Newest.StoreRevision ?? 1;

    internal int WatchCount => _watches?.Count ?? 0;

    /// <summary>One of <see cref="EngineServices.StateMachines"/>, through this node.</summary>
    /// <param name="name">Null: the only one of that type.</param>
    /// <exception cref="InvalidOperationException">There is no such state machine, or more than one.</exception>
    public IReplicated<TMachine> StateMachine<TMachine>(string? name = null)
        where TMachine : class, IStateMachine => StateMachineFencedBy<TMachine>(name, term: 0);

    /// <summary>The same for a service that may write only while this node leads in <paramref name="term"/>; 0: no fence.</summary>
    internal IReplicated<TMachine> StateMachineFencedBy<TMachine>(string? name, long term)
        where TMachine : class, IStateMachine =>
        new Replicated<TMachine>(this, _storage.Machines.Find<TMachine>(name), RequestContext.Embedded with { Fence = term }, _options.Limits.MaxValueBytes);

    /// <summary>The node and its cluster as it sees them now.</summary>
    /// <exception cref="NotReadyException">The node has stopped.</exception>
    public Task<EngineStatus> GetStatusAsync(CancellationToken cancellationToken = default) =>
        AskLoopAsync(CreateStatus, cancellationToken);

    /// <summary>
    /// An operator's order for when a majority of the voters lacks what it acknowledged and not all of them can be brought back: this node goes on with what
    /// there is, and acknowledged writes may be lost. Give it to a majority of the voters, the one with the longest log among them.
    /// </summary>
    /// <param name="giveUp">Nodes with longer logs that are gone for good. Without their numbers here such logs are not given up.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="InvalidRequestException">
    /// Nothing has happened: this node is not recovering, does not count (<see cref="EngineStatus.Standing"/>), a longer log would be given up, or the cluster
    /// would go on with an empty store (see <see cref="AcceptEmptyStoreAsync"/>).
    /// </exception>
    /// <exception cref="NotReadyException">The node has stopped.</exception>
    public Task<LossAcceptance> AcceptLossAsync(IEnumerable<uint>? giveUp = null, CancellationToken cancellationToken = default) =>
        AcceptLossAsync(by: null, giveUp, cancellationToken);

    /// <summary>Accepts a loss even if damage has left no data, so that the cluster goes on with an empty store.</summary>
    /// <inheritdoc cref="AcceptLossAsync(IEnumerable{uint}, CancellationToken)" path="/param"/>
    /// <exception cref="InvalidRequestException">Nothing has happened: this node is not recovering, does not count, or a longer log would be given up.</exception>
    /// <exception cref="NotReadyException">The node has stopped.</exception>
    public Task<LossAcceptance> AcceptEmptyStoreAsync(IEnumerable<uint>? giveUp = null, CancellationToken cancellationToken = default) =>
        OrderLossAsync(by: null, new LossOrder(giveUp, MayEmptyStore: true), cancellationToken);

    /// <summary>Says what accepting the loss would cost now, and changes nothing.</summary>
    /// <inheritdoc cref="AcceptEmptyStoreAsync" path="/param|/exception"/>
    public Task<LossAcceptance> PreviewLossAsync(IEnumerable<uint>? giveUp = null, CancellationToken cancellationToken = default) =>
        OrderLossAsync(by: null, new LossOrder(giveUp, IsDryRun: true), cancellationToken);

    internal Task<LossAcceptance> AcceptLossAsync(Administrator? by, IEnumerable<uint>? giveUp, CancellationToken cancellationToken) =>
        OrderLossAsync(by, new LossOrder(giveUp), cancellationToken);

    internal async Task<LossAcceptance> OrderLossAsync(Administrator? by, LossOrder order, CancellationToken cancellationToken) =>
        await TryOrderLossAsync(by, order, cancellationToken).ConfigureAwait(false) ?? throw new InvalidRequestException(_condition.WhyNoLossToAccept);

    /// <returns>Null: there is no loss to accept at this node.</returns>
    private async Task<LossAcceptance?> TryOrderLossAsync(Administrator? by, LossOrder order, CancellationToken cancellationToken)
    {
        NodeId[] givenUp = [.. (order.GiveUp ?? []).Select(node => new NodeId(node))];
        (LossAnswer answer, LossCost cost) = await AskLoopAsync(by, Order, cancellationToken).ConfigureAwait(false);
        return answer.Outcome switch
        {
            LossOutcome.Accepted when !order.Allows(cost) && !order.IsDryRun => throw new InvalidRequestException(LossAcceptance.WhyNotEmptied(NodeId)),
            LossOutcome.Accepted => new LossAcceptance
            {
                NodeId = NodeId,
                LastIndex = cost.LastIndex,
                LongestNodeId = answer.Longest.Value,
                LongestIndex = answer.Last.Index,
                ReadableIndex = cost.ReadableIndex,
                EmptiesStore = cost.EmptiesStore,
                IsDryRun = order.IsDryRun,
            },
            LossOutcome.NothingToAccept => null,
            LossOutcome.WouldGiveUpMore => throw new InvalidRequestException(NodeCondition.WhyNotGivenUp(answer.Longest.Value, answer.Last.Index)),
            _ => throw new InvariantViolationException($"unknown outcome {answer.Outcome}"),
        };

        (LossAnswer, LossCost) Order(Node node, TimeSpan now)
        {
            (LossAnswer expected, LossCost price) = node.PreviewLoss(givenUp);
            return (order.Allows(price) ? node.AcceptLoss(now, givenUp) : expected, price);
        }
    }

    /// <summary>Whether a read that asks for this consistency gets it.</summary>
    internal bool Grants(ReadConsistency asked) => Service.Reads.Of(asked) == asked;

    internal Task<TResult> AskLoopAsync<TResult>(Func<Node, TimeSpan, TResult> ask, CancellationToken cancellationToken) => AskLoopAsync(by: null, ask, cancellationToken);

    /// <summary>Waits for what the loop answers.</summary>
    /// <param name="by">Is judged again in the same step; null: the application asks.</param>
    /// <param name="ask">Runs on the loop.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="NotReadyException">It has ended.</exception>
    private async Task<TResult> AskLoopAsync<TResult>(Administrator? by, Func<Node, TimeSpan, TResult> ask, CancellationToken cancellationToken)
    {
        try
        {
            DEngineException? refusal = null;
            TResult? answer = await _loop.CallAsync((node, now) => by is null || (refusal = Access.RefusalOf(by, node)) is null ? ask(node, now) : default, cancellationToken)
                .ConfigureAwait(false);
            return refusal is null ? answer! : throw refusal;
        }
        catch (ObjectDisposedException)
        {
            throw new NotReadyException("This node has stopped.");
        }
    }

    private async Task DispatchLeaderChangesAsync()
    {
        await foreach (LeaderChange change in LeaderChanges.ConfigureAwait(false))
        {
            try
            {
                LeaderChanged?.Invoke(this, change);
            }
#pragma warning disable CA1031 // Whatever an application's handler throws is its own affair and must not end the node.
            catch (Exception error)
#pragma warning restore CA1031
            {
                EngineLog.HandlerFailed(_log, error, NodeId);
            }
        }
    }

    private EngineStatus CreateStatus(Node node, TimeSpan now)
    {
        RaftNode raft = node.Raft;
        return new EngineStatus
        {
            NodeId = NodeId,
            Role = raft.Role switch
            {
                Role.Leader => NodeRole.Leader,
                Role.Candidate or Role.PreCandidate => NodeRole.Candidate,
                Role.Follower => raft.IsWitness ? NodeRole.Witness : NodeRole.Follower,
                _ => throw new InvariantViolationException($"unknown role {raft.Role}"),
            },
            Numbers = [.. NodeNumber.All.ToArray().Select(number => number.Of(node))],
            LeaderId = raft.Leader.IsNone ? null : raft.Leader.Value,
            FeatureLevel = raft.Membership.Level.ToString(),
            Digest = node.Digest,
            Standing = NameOf(raft.Standing),
            Recovering = raft.Recovery switch
            {
                RecoveryReason.None or RecoveryReason.Superseded => null,
                RecoveryReason.UnsyncedLost => "unsynced_lost",
                RecoveryReason.Damaged => "damaged",
                _ => throw new InvariantViolationException($"unknown reason {raft.Recovery}"),
            },
            MissingMembers = new PrintableList<uint>(raft.MissingMembers.Select(member => member.Value)),
            Members = new PrintableList<EngineMember>(raft.Membership.Members.ToArray().Select(member => CreateMember(member, node, now))),
        };
    }

    private EngineMember CreateMember(Member member, Node node, TimeSpan now)
    {
        RaftNode raft = node.Raft;
        NodeId id = member.Id;
        bool isSelf = id == raft.Id;
        PeerProgress? progress = null;
        if (raft.IsLeader)
        {
            foreach (PeerProgress peer in raft.Peers)
            {
                if (peer.Id == id) progress = peer;
            }
        }

        bool isSilent = now - progress?.LastContact >= TimeSpan.FromMilliseconds(_options.Election.ElectionTimeoutMaxMs) || raft.IsSilent(id, now);
        bool isHeard = isSelf || (_network.IsConnected(id) && !isSilent);
        bool hasDigest = (node.TryGetReportedDigest(id, out long digestIndex, out ulong digest) && progress is not { IsReplaced: true }) || isSelf;
        if (isSelf) (digestIndex, digest) = (node.AppliedIndex, node.Digest);
        long? match = isSelf ? raft.DurableIndex : progress?.Match;
        return new EngineMember
        {
            Id = id.Value,
            Address = member.Address ?? AddressOf(id),
            Role = id == raft.Leader ? NodeRole.Leader : !isHeard ? NodeRole.Unknown : member.IsWitness ? NodeRole.Witness
                : isSelf && raft.Role != Role.Follower ? NodeRole.Candidate
                : member.Role == MembershipRole.Learner ? NodeRole.Learner : NodeRole.Follower,
            Status = progress is { IsReplaced: true } ? "replaced" : raft.Membership.IsInitial && !member.IsVoter ? "not_joined" : StatusOf(member),
            IsVoter = member.IsVoter,
            Problem = progress switch
            {
                { IsReplaced: true } => EngineMember.Replaced,
                _ when !isHeard => EngineMember.Unreachable,
                _ when raft.IsWiped(id) => EngineMember.Replaced,
                { IsAbandoned: true } => "abandoned",
                { Recovery: not null } => "recovering",
                { State: ReplicationState.Snapshot } => "needs_snapshot",
                _ when raft.CommitIndex - progress?.Match > _options.Promotion.LearnerCatchupThreshold => "lagging",
                _ => isSelf && node.IsStorageFull ? "storage_full" : null,
            },
            LastHeard = now - progress?.HeardAt,
            RoundTrip = isHeard ? progress?.RoundTrip : null,
            MatchIndex = match,
            Lag = raft.IsLeader && match is { } known ? raft.Log.LastIndex - known : null,
            Digest = hasDigest ? digest : null,
            DigestIndex = hasDigest ? digestIndex : null,
        };
    }

    private static string NameOf(DirectoryStanding standing) => standing switch
    {
        DirectoryStanding.Member => EngineStatus.MemberStanding,
        DirectoryStanding.Replaced => "replaced",
        DirectoryStanding.OlderImage => "older_image",
        DirectoryStanding.Abandoned => "abandoned",
        DirectoryStanding.Removed => "removed",
        DirectoryStanding.OtherCluster => "other_cluster",
        _ => throw new InvariantViolationException($"unknown standing {standing}"),
    };

    private static string StatusOf(in Member member) =>
        member.Role != MembershipRole.Learner ? "active"
        : member.Attributes.HasFlag(MemberAttributes.ReadOnly) ? "read_only"
        : member.Attributes.HasFlag(MemberAttributes.Promotable) ? "promotable"
        : "no_vote";
}
