using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Simulation.Machines;

namespace DEngine.Simulation.Trials.Members;

/// <summary>
/// Node 1 with a drawn past and a disk that takes no time; a trial plays its peers. All times are multiples of <see cref="Beat"/>, so that deadlines are often
/// met exactly.
/// </summary>
internal sealed class LoneRaft
{
    public static readonly NodeId Self = new(1);
    public static readonly TimeSpan Beat = TimeSpan.FromMilliseconds(50);
    private static readonly HistoryId History = new(0, 7, 7);

    private readonly Dictionary<NodeId, DirectoryStamp> _stamps = [];

    /// <param name="dice">For the past, and for all that follows.</param>
    /// <param name="mayLead">Node 1 is a voter with data by the last configuration.</param>
    /// <param name="skew">For tests: what the engine gets in place of <see cref="Options"/>.</param>
    public LoneRaft(Dice dice, bool mayLead, Func<RaftOptions, RaftOptions>? skew = null)
    {
        Dice = dice;
        Options = new RaftOptions
        {
            HeartbeatInterval = 2 * Beat,
            ElectionTimeoutMin = 6 * Beat,
            ElectionTimeoutMax = dice.Pick(8, 12) * Beat,
            LeaseDuration = 4 * Beat,
            LearnerLagMax = dice.Next(3),
            StaleLearnerTimeout = dice.Pick(4, 8, 20) * Beat,
        };
        EngineOptions = skew?.Invoke(Options) ?? Options;
        LogPosition start = dice.OneIn(2) ? new LogPosition(1, 5) : default;
        int entries = dice.Next(3);
        Membership first = DrawMembers(mayLead && entries == 0, isInitial: start == default && (entries > 0 || !mayLead));
        var log = new RaftLog(capacity: 16, start);
        for (int i = 1; i <= entries; i++)
            log.Append(new Entry(new LogPosition(1, start.Index + i), EntryKind.Membership, MembershipFormat.Write(DrawMembers(mayLead && i == entries))));
        Raft = new RaftNode(
            Self, first, EngineOptions, new HardState(1, NodeId.None), log, new DeterministicRandom(1), Now,
            start == default ? default : new SnapshotId(start, 1000, 1), directory: StampOf(Self), listed: DrawMembers(false, isInitial: true));
        First = first;
        Addresses = new AddressBook(Raft, Mail, guestTime: EngineOptions.ElectionTimeoutMax);
        Addresses.Refresh(Now);
        Sender = new MessageSender(Raft, Mail);
    }

    public Dice Dice { get; }

    public RaftOptions Options { get; }

    public RaftOptions EngineOptions { get; }

    public RaftNode Raft { get; }

    /// <summary>The members before the log.</summary>
    public Membership First { get; }

    public AddressBook Addresses { get; }

    public MessageSender Sender { get; }

    public Mailbox Mail { get; } = new();

    public TimeSpan Now { get; set; } = 100 * Beat;

    public static string AddressOf(NodeId node) => $"h{node.Value}:1";

    /// <summary>Mostly the node's usual one; else none, a new one or another node's.</summary>
    public string? DrawAddress(NodeId node) => Dice.Next(8) switch
    {
        0 => null,
        1 or 2 => $"h{node.Value}:2",
        3 => AddressOf(Dice.Node(PlainMembers.NodesMax)),
        _ => AddressOf(node),
    };

    /// <summary>What the node says of the directory that it runs on now.</summary>
    public DirectoryStamp StampOf(NodeId node) =>
        _stamps.GetValueOrDefault(node, new DirectoryStamp(new NodeIdentity(node.Value * 10), new Incarnation(2, 1, FeatureLevel.First), History));

    public void Change(NodeId node, DirectoryStamp stamp) => _stamps[node] = stamp;

    public bool Admits(NodeId from, MessageKind kind) => Raft.Admits(from, StampOf(from), StampOf(from).Incarnation, kind, Now);

    /// <summary>Node 2 speaks as the leader.</summary>
    public void Append(long term, EntryKind kind, byte[] payload)
    {
        var entry = new Entry(new LogPosition(term, Raft.Log.LastIndex + 1), kind, payload, new EntryStamp(Raft.ClusterTime, default));
        Raft.OnAppendRequest(new NodeId(2), new AppendRequest(term, Raft.Log.Last, Raft.CommitIndex, 0, 1), [entry], Now);
    }

    /// <summary>What has been told of one kind since that was last taken.</summary>
    public List<TEvent> Take<TEvent>()
    {
        List<TEvent> told = [.. Raft.Effects.Events.OfType<TEvent>()];
        Raft.Effects.Events.RemoveAll(happened => happened is TEvent);
        return told;
    }

    /// <summary>Ends passes until the disk has nothing to do.</summary>
    public void Pump()
    {
        Effects effects = Raft.Effects;
        for (int pass = 0; ; pass++)
        {
            Unexpected.IfEndless(pass);
            Raft.FinishPass(Now);
            if (!effects.Persist.IsEmpty) Raft.SealPersist();
            effects.Persist.Reset();
            effects.Snapshots.Clear();
            Sender.Send(effects.Outbox);
            Sender.Send(effects.AfterPersist);
            effects.Outbox.Clear();
            effects.AfterPersist.Clear();
            if (Raft.DurableTicket == Raft.LastTicket) return;
            Raft.OnPersisted(Raft.LastTicket, Now);
        }
    }

    /// <summary>Members that changes can lead to.</summary>
    public Membership DrawMembers(bool mayLead, bool isInitial = false)
    {
        while (true)
        {
            Member[] members =
                [.. Dice.Nodes(PlainMembers.NodesMax, Dice.Pick(1, 2, 2, 3)).Where(id => !mayLead || id != Self).Select(id => DrawMember(id, isInitial))];
            if (mayLead) members = [new Member(Self, MembershipRole.Voter, StampOf(Self).Directory, Life(1), Address: AddressOf(Self)), .. members];
            if (!ChangeJudge.HasServers(members)) continue;
            NodeId[] removed = [.. Dice.Nodes(PlainMembers.NodesMax, 3).Except(members.Select(member => member.Id))];
            return isInitial
                ? new Membership(members, isInitial)
                : new Membership(members, history: History, level: FeatureLevel.From((ushort)Dice.Next(2)), removed: removed);
        }
    }

    private static Incarnation Life(uint starts) => new(starts, 1, FeatureLevel.First);

    private Member DrawMember(NodeId id, bool isInitial)
    {
        bool votes = Dice.OneIn(2);
        var directory = new NodeIdentity(isInitial || Dice.OneIn(10) ? 0 : (id.Value * 10) + (Dice.OneIn(10) ? 1u : 0));
        var attributes = (MemberAttributes)(votes ? Dice.Pick(0, 0, 0, 2) : Dice.Pick(0, 0, 1, 4, 4, 6));
        return new Member(
            id, votes ? MembershipRole.Voter : MembershipRole.Learner, directory, directory.IsNone ? default : Life(2), attributes,
            Dice.OneIn(6) ? null : $"h{id.Value}:{(isInitial ? Dice.Between(1, 2) : 1)}");
    }
}
