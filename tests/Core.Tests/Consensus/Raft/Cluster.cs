using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Core.Snapshots;
using DEngine.Core.Tests.Raft.Decisions;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Core.Tests.Raft;

/// <summary>
/// Several nodes that share a clock and a mailbox. The test advances the clock and delivers the mail, so nothing happens by itself.
/// Only <see cref="RaftNode"/> runs, without a codec, a disk or a node loop.
/// </summary>
internal sealed class Cluster
{
    private readonly List<Member> _members = [];
    private readonly HashSet<(uint From, uint To)> _cut = [];

    /// <param name="nodes">Voters n1 to n{nodes}.</param>
    /// <param name="options">The protocol options, or null for the defaults.</param>
    /// <param name="logs">The terms of the entries that n1, n2, … start with, or null for none. A node's term is at least its last entry's.</param>
    /// <param name="term">The lowest term that a node starts in.</param>
    /// <param name="snapshots">The snapshot policy, or null to retain no entries and send chunks of 100 bytes.</param>
    /// <param name="isForming">Whether all directories are new, each with an identity.</param>
    /// <param name="learners">The number of learners, which are the last nodes.</param>
    public Cluster(
        int nodes, RaftOptions? options = null, long[][]? logs = null, long term = 0, SnapshotPolicy? snapshots = null, bool isForming = false,
        int learners = 0)
    {
        Options = options ?? new RaftOptions();
        Snapshots = snapshots ?? new SnapshotPolicy { RetainedEntries = 0, ChunkBytes = 100, WindowBytes = 200, Patience = TimeSpan.FromMilliseconds(300) };
        var ids = new NodeId[nodes];
        for (uint id = 1; id <= nodes; id++) ids[id - 1] = new NodeId(id);
        IEnumerable<Core.Members.Member> members =
            ids.Select(id => new Core.Members.Member(id, id.Value > nodes - learners ? MembershipRole.Learner : MembershipRole.Voter));
        Membership = new Membership(members, isInitial: isForming);
        for (uint id = 1; id <= nodes; id++)
        {
            Entry[] entries = Entries(1, logs is null ? [] : logs[id - 1]);
            long last = entries.Length == 0 ? 0 : entries[^1].Term;
            _members.Add(new Member(this, id, new HardState(Math.Max(term, last), NodeId.None), entries));
        }
    }

    public RaftOptions Options { get; }

    public SnapshotPolicy Snapshots { get; }

    public Membership Membership { get; }

    public TimeSpan Now { get; private set; } = TimeSpan.FromSeconds(100);

    /// <summary>The messages in flight, oldest first. The test may remove, copy and reorder them.</summary>
    public List<SentMessage> Mail { get; } = [];

    public Member this[uint id] => _members[(int)id - 1];

    public static Entry[] Entries(long first, params ReadOnlySpan<long> terms)
    {
        var entries = new Entry[terms.Length];
        for (int i = 0; i < terms.Length; i++) entries[i] = Entry(terms[i], first + i);
        return entries;
    }

    public static Entry Entry(long term, long index) => new(new LogPosition(term, index), EntryKind.Command, new[] { (byte)term, (byte)index });

    public static string Terms(RaftNode node)
    {
        var terms = new List<long>();
        for (long index = node.Log.FirstIndex; index <= node.Log.LastIndex; index++) terms.Add(node.Log[index].Term);
        return string.Join(' ', terms);
    }

    public void Pass(TimeSpan time) => Now += time;

    /// <summary>Blocks both directions between <paramref name="id"/> and the given nodes, or all other nodes if none are given.</summary>
    public void Cut(uint id, params ReadOnlySpan<uint> others)
    {
        foreach (Member member in _members)
        {
            uint other = member.Id.Value;
            if (other == id || (others.Length > 0 && !others.Contains(other))) continue;
            _cut.Add((id, other));
            _cut.Add((other, id));
        }
    }

    public void Heal() => _cut.Clear();

    /// <summary>Delivers a message, which its sender need not have sent.</summary>
    public void Deliver(uint from, uint to, object message, params ReadOnlySpan<Entry> entries) =>
        Deliver(from, from <= _members.Count ? this[from].Raft.Stamp : default, to, message, entries);

    /// <summary>Delivers a message with a directory stamp that the test chooses.</summary>
    public void Deliver(uint from, in DirectoryStamp stamp, uint to, object message, params ReadOnlySpan<Entry> entries)
    {
        RaftNode node = this[to].Raft;
        var sender = new NodeId(from);
        bool isConnected = from <= _members.Count && !_cut.Contains((to, from));
        if (!node.Admits(sender, stamp, isConnected ? this[from].Raft.Incarnation : Incarnation.None, Enum.Parse<MessageKind>(message.GetType().Name), Now))
        {
            this[to].Pump();
            return;
        }

        RaftInput.Dispatch(node, sender, message, entries, message is SnapshotChunk chunk ? this[from].BytesOf(chunk) : [], Now);
        this[to].Pump();
    }

    public void Deliver(SentMessage letter) => Deliver(letter.From, letter.Sender, letter.To, letter.Message, letter.Entries);

    /// <summary>Delivers the messages in flight, and those that they cause, until none are left. Messages on a cut link are lost.</summary>
    public void Run()
    {
        for (int i = 0; Mail.Count > 0; i++)
        {
            Assert.True(i < 10_000, "the cluster talks without end");
            SentMessage letter = Mail[0];
            Mail.RemoveAt(0);
            if (!_cut.Contains((letter.From, letter.To))) Deliver(letter);
        }
    }

    /// <summary>Takes letters of one kind out of the mailbox.</summary>
    public List<SentMessage> Take<TMessage>(uint from = 0, uint to = 0)
    {
        bool Matches(SentMessage letter) => letter.Message is TMessage && (from == 0 || letter.From == from) && (to == 0 || letter.To == to);
        List<SentMessage> taken = Mail.FindAll(Matches);
        Mail.RemoveAll(Matches);
        return taken;
    }

    /// <summary>Takes the only message of this kind from one node to another.</summary>
    public TMessage TakeOne<TMessage>(uint from, uint to) => (TMessage)Assert.Single(Take<TMessage>(from, to)).Message;

    /// <summary>Lets the election timeout of <paramref name="id"/> expire, without ticking any other node.</summary>
    public void Campaign(uint id)
    {
        Pass(Options.ElectionTimeoutMax);
        if (this[id].Raft.NextDeadline > Now) Now = this[id].Raft.NextDeadline;
        this[id].Tick();
    }

    public Member Elect(uint id)
    {
        Campaign(id);
        Run();
        Assert.Equal(Role.Leader, this[id].Raft.Role);
        return this[id];
    }

    /// <summary>Makes the leader send its next heartbeat, and delivers nothing.</summary>
    public void RunHeartbeat(uint leader)
    {
        Pass(Options.HeartbeatInterval);
        this[leader].Tick();
    }
}
