using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Persistence;
using DEngine.Core.Raft;
using DEngine.Core.Tests.Raft.Decisions;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using static DEngine.Core.Tests.Members.Scripted.Roster;

namespace DEngine.Core.Tests.Members.Scripted;

/// <summary>The <see cref="RaftNode"/> of n1 with any members and any log. The test plays the peers, each on a directory, and moves the clock.</summary>
internal sealed class ScriptedRaft : INetwork
{
    public static readonly RaftOptions Options = new() { LearnerLagMax = 2, StaleLearnerTimeout = TimeSpan.FromSeconds(10) };

    private readonly MessageDecoder _decoder = new();
    private readonly List<NodeEvent> _events = [];
    private readonly List<(NodeId To, object Message)> _sent = [];

    public ScriptedRaft(
        string members, string? listed = null, Entry[]? log = null, long committed = 0, LogPosition snapshot = default, DirectoryStamp? directory = null,
        RecoveryReason recovery = default)
        : this(Parse(members), listed, log, committed, snapshot, directory, recovery)
    {
    }

    /// <summary>Creates a node in the term of its last entry. It started one election timeout ago, so it no longer withholds its vote after startup.</summary>
    public ScriptedRaft(
        Membership members, string? listed = null, Entry[]? log = null, long committed = 0, LogPosition snapshot = default, DirectoryStamp? directory = null,
        RecoveryReason recovery = default)
    {
        var entries = new RaftLog(capacity: 16, start: snapshot);
        foreach (Entry entry in log ?? []) entries.Append(entry);
        Raft = new RaftNode(
            N1, members, Options, new HardState(Math.Max(1, entries.Last.Term), NodeId.None), entries, new DeterministicRandom(1), Now,
            snapshot == default ? default : new SnapshotId(snapshot, 1000, 1), recovery: recovery,
            directory: directory ?? (StampOf(1) with { History = members.History }), listed: listed is null ? null : Parse(listed), committed: committed);
        Pass(Options.ElectionTimeoutMin);
    }

    public RaftNode Raft { get; }

    public TimeSpan Now { get; set; } = TimeSpan.FromSeconds(100);

    /// <summary>While this is true, no write becomes durable.</summary>
    public bool DiskHangs { get; set; }

    /// <summary>The directory stamps of the peers that do not use <see cref="StampOf"/>.</summary>
    public Dictionary<uint, DirectoryStamp> Stamps { get; } = [];

    public Dictionary<NodeId, string> Connections { get; } = [];

    public IReadOnlyList<PeerRoute> Routes { get; private set; } = [];

    /// <summary>How often the routes have been set.</summary>
    public int RouteChanges { get; private set; }

    /// <summary>Takes the messages of one kind that were sent since they were last taken.</summary>
    public List<(NodeId To, TMessage Message)> Take<TMessage>()
    {
        List<(NodeId, TMessage)> taken = [.. _sent.Where(sent => sent.Message is TMessage).Select(sent => (sent.To, (TMessage)sent.Message))];
        _sent.RemoveAll(sent => sent.Message is TMessage);
        return taken;
    }

    /// <summary>Takes the events of one kind that were raised since they were last taken.</summary>
    public List<TEvent> EventsOf<TEvent>()
    {
        _events.AddRange(Raft.Effects.Events);
        Raft.Effects.Events.Clear();
        List<TEvent> reported = [.. _events.OfType<TEvent>()];
        _events.RemoveAll(happened => happened is TEvent);
        return reported;
    }

    /// <summary>Advances the clock without firing timers.</summary>
    public void Pass(TimeSpan time)
    {
        Now += time;
        Pump();
    }

    public void Tick(TimeSpan after)
    {
        Raft.Tick(Now += after);
        Pump();
    }

    /// <summary>Makes the leader start a round, to which these peers respond.</summary>
    public void RunHeartbeat(params ReadOnlySpan<uint> responding)
    {
        Tick(Options.HeartbeatInterval);
        foreach (uint id in responding) ReceiveFrom(id);
    }

    /// <summary>Returns whether the node requests pre-votes when its election timeout expires.</summary>
    public bool Campaigns()
    {
        Tick(Options.ElectionTimeoutMax);
        return Take<PreVoteRequest>().Count > 0;
    }

    /// <summary>Elects the node. Its first entry is not acknowledged yet.</summary>
    public ScriptedRaft Elect(long? givenUpTerm = null)
    {
        Tick(Options.ElectionTimeoutMax);
        foreach ((NodeId to, PreVoteRequest asked) in Take<PreVoteRequest>()) Receive(to.Value, new PreVoteResponse(asked.Term, true, asked.Candidate));
        foreach ((NodeId to, VoteRequest asked) in Take<VoteRequest>())
            Receive(to.Value, new VoteResponse(asked.Term, true, asked.Candidate, CurrentStampOf(to.Value).Directory, givenUpTerm));
        Assert.True(Raft.IsLeader);
        return this;
    }

    /// <summary>Elects the node, has every peer acknowledge its log, and discards the messages and events so far.</summary>
    public ScriptedRaft Lead()
    {
        Elect();
        Acknowledge([.. Raft.Peers.ToArray().Select(peer => peer.Id.Value)]);
        Take<object>();
        EventsOf<NodeEvent>();
        return this;
    }

    /// <summary>Delivers a heartbeat from n2 as the leader of the term.</summary>
    public ScriptedRaft Follow(long term)
    {
        Receive(2, new Heartbeat(term, 0, 0));
        return this;
    }

    public void Propose(int entries = 1)
    {
        for (int i = 0; i < entries; i++) Assert.True(Raft.Propose(EntryKind.Noop, default, Now, out _));
        Pump();
    }

    public MembershipStatus Change(params ReadOnlySpan<MembershipChange> changes)
    {
        MembershipStatus status = Raft.ChangeMembership(changes, Now);
        Pump();
        return status;
    }

    /// <summary>Has the peers acknowledge the entire log.</summary>
    public void Acknowledge(params ReadOnlySpan<uint> ids)
    {
        foreach (uint id in ids) AcknowledgeUpTo(id, Raft.Log.LastIndex);
    }

    public void AcknowledgeUpTo(uint id, long index) =>
        Receive(id, new AppendAccepted(Raft.Term, Raft.Log[index].Position, Raft.Round, 0, CurrentStampOf(id).Directory));

    /// <summary>Delivers a peer's response to the latest round.</summary>
    public void ReceiveFrom(uint id) => Receive(id, new HeartbeatResponse(Raft.Term, Raft.Round, CurrentStampOf(id).Directory));

    /// <summary>Delivers a peer's notice that it has lost entries.</summary>
    public void ReceiveRecoveryNotice(uint id, RecoveryReason reason = RecoveryReason.Damaged) =>
        Receive(id, new RecoveryNotice(Raft.Term, RecoveryStep.Request, 5, default, reason, true, true, CurrentStampOf(id).Directory));

    /// <summary>Delivers an append request from n2.</summary>
    public void Append(long term, LogPosition previous, long commitIndex, params ReadOnlySpan<Entry> entries) =>
        Receive(2, new AppendRequest(term, previous, commitIndex, 0, entries.Length), entries);

    public bool Admits(uint id, DirectoryStamp stamp, MessageKind kind) => Raft.Admits(new NodeId(id), stamp, stamp.Incarnation, kind, Now);

    public void Receive(uint id, object message, params ReadOnlySpan<Entry> entries)
    {
        if (Admits(id, CurrentStampOf(id), Enum.Parse<MessageKind>(message.GetType().Name)))
            RaftInput.Dispatch(Raft, new NodeId(id), message, entries, chunk: [], Now);
        Pump();
    }

    public void Pump()
    {
        Effects effects = Raft.Effects;
        var sender = new MessageSender(Raft, this);
        while (true)
        {
            Raft.FinishPass(Now);
            if (!effects.Persist.IsEmpty) Raft.SealPersist();
            effects.Persist = new PersistBatch();
            sender.Send(effects.Outbox);
            sender.Send(effects.AfterPersist);
            effects.Outbox.Clear();
            effects.AfterPersist.Clear();
            if (DiskHangs || Raft.DurableTicket == Raft.LastTicket) return;
            Raft.OnPersisted(Raft.DurableTicket + 1, Now);
        }
    }

    public void Send(NodeId target, ReadOnlySpan<byte> frame)
    {
        var handler = new Handler(_sent, target);
        Assert.Equal(DecodeError.None, _decoder.DecodePeerMessage(frame, ref handler));
    }

    public void SetRoutes(IReadOnlyList<PeerRoute> routes) => (Routes, RouteChanges) = (routes, RouteChanges + 1);

    public string? ConnectedAt(NodeId peer) => Connections.GetValueOrDefault(peer);

    private DirectoryStamp CurrentStampOf(uint id) => Stamps.GetValueOrDefault(id, StampOf(id) with { History = Raft.History });

    private readonly struct Handler(List<(NodeId To, object Message)> sent, NodeId target) : IPeerMessageHandler
    {
        public void OnMessage<TMessage>(in TMessage message, in Attachment attachment)
            where TMessage : struct, IPeerMessage<TMessage> => sent.Add((target, message));
    }
}
