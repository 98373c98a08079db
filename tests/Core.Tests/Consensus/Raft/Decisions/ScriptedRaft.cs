using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Persistence;
using DEngine.Core.Raft;
using DEngine.Core.Recovery;
using DEngine.Core.Replication;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Core.Tests.Raft.Decisions;

/// <summary>
/// One <see cref="RaftNode"/>, n1, whose peers, disk and clock the test controls. Each input is a separate pass, and the lists hold the
/// effects of the last pass. <see cref="Cluster"/> tests nodes together. This class tests one decision at a time, including inputs that
/// real peers seldom produce.
/// </summary>
internal sealed class ScriptedRaft : INetwork
{
    public static readonly NodeId N1 = new(1);
    public static readonly NodeId N2 = new(2);
    public static readonly NodeId N3 = new(3);
    public static readonly NodeId N4 = new(4);
    public static readonly TimeSpan OneTick = TimeSpan.FromTicks(1);
    public static readonly HistoryId Formed = new(0, 7, 7);
    public static readonly Incarnation FirstIncarnation = new(1, 1, FeatureLevel.OldestServed);

    private readonly MessageDecoder _decoder = new();
    private List<SentMessage> _letters = [];

    private ScriptedRaft(RaftSetup setup)
    {
        Entry[] entries = Entries(1, setup.Log);
        if (setup.Logged is var (index, logged)) entries[index - 1] = MembersEntry(entries[index - 1].Position, logged, setup.AreDirectoriesKnown);
        SnapshotId snapshot = setup.Compacted == 0 ? default : new SnapshotId(entries[setup.Compacted - 1].Position, 1000, 1);
        var log = new RaftLog(start: snapshot.Last);
        foreach (Entry entry in entries[setup.Compacted..]) log.Append(entry.Kind == EntryKind.Command ? entry with { Kind = setup.Kind } : entry);
        ulong directory = setup.Directory ?? (setup.AreDirectoriesKnown ? DirectoryOf(1).Value : 0);
        var stamp =
            new DirectoryStamp(new NodeIdentity(directory), FirstIncarnation with { Starts = setup.Starts }, HistoryId.None, ProtectsMs: setup.ProtectedMs);
        Raft = new RaftNode(
            N1, MembersOf(setup.Members, setup.AreDirectoriesKnown, setup.IsInitial), setup.Options, new HardState(setup.Term, new NodeId(setup.VotedFor)), log,
            new DeterministicRandom(1), Now, snapshot, setup.Snapshots, setup.Recovery, stamp, setup.Listed is null ? null : MembersOf(setup.Listed),
            setup.Committed);
        Pass();
    }

    public RaftNode Raft { get; }

    public TimeSpan Now { get; set; } = TimeSpan.FromSeconds(100);

    /// <summary>Messages that may overtake the disk.</summary>
    public List<SentMessage> Sent { get; private set; } = [];

    /// <summary>Messages that wait for the disk.</summary>
    public List<SentMessage> Promised { get; private set; } = [];

    public NodeEvent[] Events { get; private set; } = [];

    public SnapshotRequest[] Requests { get; private set; } = [];

    public PersistBatch Written { get; private set; } = new();

    public RecoveryStage[] Stages => [.. Events.OfType<RecoveryEvent>().Select(reported => reported.Stage)];

    public MembershipStage[] Standings => [.. Events.OfType<MembershipEvent>().Select(reported => reported.Stage)];

    /// <summary>Returns the node at startup, while it still withholds its vote in case it had a leader before the restart.</summary>
    public static ScriptedRaft Start(RaftSetup? setup = null) => new(setup ?? new RaftSetup());

    /// <summary>Returns the node one election timeout after startup, when it no longer withholds its vote.</summary>
    public static ScriptedRaft StartAndWaitOneTimeout(RaftSetup? setup = null) => Start(setup).Wait(1000);

    /// <summary>Returns the node as a leader whose first entry, by default 3:4, is on every disk.</summary>
    public static ScriptedRaft Leading(RaftSetup? setup = null)
    {
        ScriptedRaft node = Start(setup).Win().Sync();
        foreach (PeerProgress peer in node.Raft.Peers.ToArray()) node.Accepted(peer.Id.Value);
        return node;
    }

    public static TimeSpan Ms(double milliseconds) => TimeSpan.FromMilliseconds(milliseconds);

    public static LogPosition At(long term, long index) => new(term, index);

    public static NodeIdentity DirectoryOf(uint node) => new(node * 1000UL);

    public static Entry[] Entries(long first, params ReadOnlySpan<long> terms) => Cluster.Entries(first, terms);

    /// <summary>In <c>1 w2 (3) (w4) x5</c>, n1 and n2 are voters, n3 and n4 learners, n2 and n4 witnesses, and n5 is permanently removed.</summary>
    public static Membership MembersOf(string members, bool areNamed = false, bool isInitial = false)
    {
        static NodeId IdOf(string word) => new((uint)(word.Single(char.IsDigit) - '0'));
        string[] words = members.Split(' ');
        IEnumerable<Core.Members.Member> listed = words.Where(word => word[0] != 'x').Select(word => new Core.Members.Member(
            IdOf(word), word[0] == '(' ? MembershipRole.Learner : MembershipRole.Voter, areNamed ? DirectoryOf(IdOf(word).Value) : default,
            areNamed ? FirstIncarnation : default, word.Contains('w') ? MemberAttributes.Witness : MemberAttributes.None));
        FeatureLevel level = isInitial ? FeatureLevel.None : FeatureLevel.OldestServed;
        return new Membership(listed, isInitial, areNamed ? Formed : default, level, removed: words.Where(word => word[0] == 'x').Select(IdOf));
    }

    public static Entry MembersEntry(LogPosition position, string members, bool areNamed = false) =>
        new(position, EntryKind.Membership, MembershipFormat.Write(MembersOf(members, areNamed)));

    public TMessage[] SentTo<TMessage>(uint peer) => [.. Sent.Where(letter => letter.To == peer).Select(letter => letter.Message).OfType<TMessage>()];

    public TMessage[] PromisedTo<TMessage>(uint peer) => [.. Promised.Where(letter => letter.To == peer).Select(letter => letter.Message).OfType<TMessage>()];

    public PeerProgress Peer(uint peer) => Raft.ProgressOf(new NodeId(peer))!;

    /// <summary>Advances the clock without ticking the node.</summary>
    public ScriptedRaft Wait(double milliseconds)
    {
        Now += Ms(milliseconds);
        return this;
    }

    public ScriptedRaft Tick()
    {
        Raft.Tick(Now);
        return Pass();
    }

    /// <summary>Advances the clock and ticks a leader that is in contact with all its peers.</summary>
    public ScriptedRaft TickWithContact(double milliseconds)
    {
        Wait(milliseconds);
        foreach (PeerProgress peer in Raft.Peers) peer.LastContact = Now;
        return Tick();
    }

    /// <summary>Advances the clock to the next deadline and ticks the node.</summary>
    public ScriptedRaft TimeOut()
    {
        if (Raft.NextDeadline > Now) Now = Raft.NextDeadline;
        return Tick();
    }

    /// <summary>Makes the node a candidate whose vote is not durable yet.</summary>
    public ScriptedRaft BecomeCandidate()
    {
        TimeOut();
        for (uint peer = 2; Raft.Role == Role.PreCandidate && peer < 10; peer++) From(peer, new PreVoteResponse(Raft.Term + 1, true, Raft.Identity));
        Assert.Equal(Role.Candidate, Raft.Role);
        return this;
    }

    /// <summary>Elects the node. Its first entry is not on any disk yet.</summary>
    public ScriptedRaft Win()
    {
        BecomeCandidate().Sync();
        for (uint peer = 2; !Raft.IsLeader && peer < 10; peer++) From(peer, new VoteResponse(Raft.Term, true, Raft.Identity, KnownAs(peer)));
        Assert.True(Raft.IsLeader);
        return this;
    }

    /// <summary>Makes all writes so far durable.</summary>
    public ScriptedRaft Sync()
    {
        Raft.OnPersisted(Raft.LastTicket, Now);
        return Pass();
    }

    public ScriptedRaft Propose(int bytes = 1)
    {
        Assert.True(Raft.Propose(EntryKind.Command, new byte[bytes], Now, out _));
        return Pass();
    }

    public ScriptedRaft Change(uint node, MembershipTarget target)
    {
        Assert.Equal(MembershipStatus.Proposed, Raft.ChangeMembership([new MembershipChange(new NodeId(node), target)], Now));
        return Pass();
    }

    /// <summary>Has a peer acknowledge the leader's entire log.</summary>
    public ScriptedRaft Accepted(uint peer) => From(peer, new AppendAccepted(Raft.Term, Raft.Log.Last, 0, 0, KnownAs(peer)));

    /// <summary>Has a peer confirm the last round.</summary>
    public ScriptedRaft Confirmed(uint peer) => From(peer, new HeartbeatResponse(Raft.Term, Raft.Round, KnownAs(peer)));

    /// <summary>Delivers entries from n2 as the leader.</summary>
    public ScriptedRaft Append(long term, LogPosition previous, long commit, params Entry[] entries) =>
        From(2, new AppendRequest(term, previous, commit, 0, entries.Length), entries);

    /// <summary>Makes n2 the known leader through an append that does not match the log, and so has no other effect.</summary>
    public ScriptedRaft ReceiveFromLeader(long term = 2) => Append(term, At(term, 99), 0);

    /// <summary>Delivers a peer's directory stamp.</summary>
    public ScriptedRaft ReceiveHandshake(uint peer, in DirectoryStamp stamp)
    {
        Assert.True(Raft.Admits(new NodeId(peer), stamp, stamp.Incarnation, MessageKind.PreVoteRequest, Now));
        return Pass();
    }

    public ScriptedRaft From(uint peer, object message, params Entry[] entries)
    {
        RaftInput.Dispatch(Raft, new NodeId(peer), message, entries, chunk: [1, 2, 3], Now);
        return Pass();
    }

    public ScriptedRaft Pass()
    {
        Effects effects = Raft.Effects;
        Raft.FinishPass(Now);
        if (!effects.Persist.IsEmpty) Raft.SealPersist();
        (Written, effects.Persist) = (effects.Persist, new PersistBatch());
        (Sent, Promised) = (Empty(effects.Outbox), Empty(effects.AfterPersist));
        (Events, Requests) = ([.. effects.Events], [.. effects.Snapshots]);
        effects.Events.Clear();
        effects.Snapshots.Clear();
        return this;
    }

    void INetwork.Send(NodeId target, ReadOnlySpan<byte> frame)
    {
        var reader = new Reader(_letters, target);
        Assert.Equal(DecodeError.None, _decoder.DecodePeerMessage(frame, ref reader));
    }

    private NodeIdentity KnownAs(uint peer) => Raft.Membership.IdentityOf(new NodeId(peer));

    private List<SentMessage> Empty(Outbox outbox)
    {
        _letters = [];
        if (!outbox.IsEmpty) new MessageSender(Raft, this).Send(outbox);
        outbox.Clear();
        return _letters;
    }

    private readonly struct Reader(List<SentMessage> letters, NodeId target) : IPeerMessageHandler
    {
        public void OnMessage<TMessage>(in TMessage message, in Attachment attachment)
            where TMessage : struct, IPeerMessage<TMessage> =>
            letters.Add(new SentMessage(1, target.Value, message, attachment.Entries.ToArray(), default));
    }
}
