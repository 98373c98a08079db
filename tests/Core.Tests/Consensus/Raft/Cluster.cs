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
/// Several nodes on one clock that the test moves, with one mailbox that the test empties: nothing happens by itself. No codec, no disk, no node loop;
/// only <see cref="RaftNode"/>.
/// </summary>
internal sealed class Cluster
{
    private readonly List<Member> _members = [];
    private readonly HashSet<(uint From, uint To)> _cut = [];

    /// <param name="nodes">Voters n1 to n{nodes}.</param>
    /// <param name="options">The protocol's; the defaults when null.</param>
    /// <param name="logs">Terms of the entries that n1, n2, … start with; none when null. Their term is at least that of their last entry.</param>
    /// <param name="term">The least term to start in.</param>
    /// <param name="snapshots">What of the logs is kept; a hundred bytes at a time when null.</param>
    /// <param name="isForming">All directories are new, and each has an identity.</param>
    /// <param name="learners">So many of the nodes, the last ones, are learners.</param>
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

    /// <summary>Under way, oldest first. The test may remove, copy and reorder.</summary>
    public List<Letter> Mail { get; } = [];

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

    /// <summary>Nothing gets through in either direction between <paramref name="id"/> and the others named; all others when none is.</summary>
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

    /// <summary>A message arrives, which its sender need not have sent.</summary>
    public void Deliver(uint from, uint to, object message, params ReadOnlySpan<Entry> entries) =>
        Deliver(from, from <= _members.Count ? this[from].Raft.Stamp : default, to, message, entries);

    /// <summary>A message arrives from a process that says of its directory what the test wants.</summary>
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

    public void Deliver(Letter letter) => Deliver(letter.From, letter.Sender, letter.To, letter.Message, letter.Entries);

    /// <summary>Delivers what is under way, and what comes of it, until nothing is; what a cut stops is lost.</summary>
    public void Run()
    {
        for (int i = 0; Mail.Count > 0; i++)
        {
            Assert.True(i < 10_000, "the cluster talks without end");
            Letter letter = Mail[0];
            Mail.RemoveAt(0);
            if (!_cut.Contains((letter.From, letter.To))) Deliver(letter);
        }
    }

    /// <summary>Takes letters of one kind out of the mailbox.</summary>
    public List<Letter> Take<TMessage>(uint from = 0, uint to = 0)
    {
        bool Matches(Letter letter) => letter.Message is TMessage && (from == 0 || letter.From == from) && (to == 0 || letter.To == to);
        List<Letter> taken = Mail.FindAll(Matches);
        Mail.RemoveAll(Matches);
        return taken;
    }

    /// <summary>The one letter of its kind from one node to another.</summary>
    public TMessage TakeOne<TMessage>(uint from, uint to) => (TMessage)Assert.Single(Take<TMessage>(from, to)).Message;

    /// <summary>The election timeout of <paramref name="id"/> passes, and no other node notices the time.</summary>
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

    /// <summary>The leader's next heartbeat; its answers stay under way.</summary>
    public void Beat(uint leader)
    {
        Pass(Options.HeartbeatInterval);
        this[leader].Tick();
    }
}
