using System.Buffers;
using DEngine.Core.Log;
using DEngine.Core.Nodes;
using DEngine.Core.Persistence;
using DEngine.Core.Recovery;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;
using DEngine.Tests.Shared;
using static DEngine.Core.Tests.PropertyTests.Recovery.LoneNode;
using static DEngine.Core.Tests.PropertyTests.Recovery.RecoveryAssert;

namespace DEngine.Core.Tests.PropertyTests.Recovery;

/// <summary>
/// Tests the repair of a corrupt log. The node has gaps, each followed by a range of readable entries (a piece), and asks peers that have their
/// own gaps, snapshots and diverging logs. Its log must always be one that some leader had. It must regain all entries that the nodes know
/// together: immediately if it lacked only the gap, and otherwise when the loss is accepted (Y5).
/// </summary>
internal sealed class GapProperty : IPersistence, ISnapshotPort, IReplySink
{
    private static readonly NodeOptions Options = new() { Raft = LoneNode.Options };

    private readonly TestDice _dice;
    private readonly LogTree _tree;
    private readonly CorruptedLog _own;

    /// <summary>The logs of nodes 2 and 3, or only of node 2 if node 3 is down.</summary>
    private readonly CorruptedLog[] _peers;
    private readonly Entry[] _lastPiece;
    private readonly bool _mayBeFilled;
    private readonly bool _isWitness;
    private readonly int _bytesMax;
    private readonly NodeOutput _output;
    private readonly Node _node;
    private readonly FrameBuffer _frame = new();
    private readonly Queue<(NodeId To, FillRequest Request)> _requests = [];
    private readonly HashSet<FillRequest> _asked = [];
    private TimeSpan _now;

    /// <summary>The log that a leader has given the node, or null if no leader has.</summary>
    private Entry[]? _logFromLeader;

    private GapProperty(TestDice dice, LogTree tree, Entry[] common, CorruptedLog own)
    {
        (_dice, _tree, _own) = (dice, tree, own);
        _peers = [.. Enumerable.Range(0, dice.Between(1, 2)).Select(_ => CorruptedLog.Generate(dice, tree, common, common.Length, dice.Between(0, 3)))];
        _mayBeFilled = dice.Chance(0.5) && own.Pieces[^1][0].Index > own.SnapshotIndex + 1;
        _lastPiece = _mayBeFilled ? own.Pieces[^1] : own.Pieces.MaxBy(piece => piece[^1].Position)!;
        _isWitness = dice.Chance(0.12);
        _bytesMax = dice.OneOf(1, 66, 67, 100, 1000);
        _output = new NodeOutput();
        RaftLog log = LogTree.LogOf(_isWitness ? LogTree.WithoutData(own.Path) : own.Path, own.SnapshotIndex);
        var store = new KeyValueStore();
        var start = new NodeStart(
            Self, Three, Options, new HardState(LogTree.Terms, NodeId.None), log, store, SnapshotAt(log.Base),
            own.SnapshotIndex > 0 ? EmptyRestore(store) : null, RecoveryReason.Damaged, own.Pieces, _mayBeFilled);
        _node = new Node(start, new NodePorts(_output, this, this, this, _output), dice.Fork(), TimeSpan.Zero);
    }

    private RaftLog Log => _node.Raft.Log;

    public static void Run(DeterministicRandom random)
    {
        var dice = new TestDice(random);
        var tree = new LogTree(dice);
        for (int start = 0; start < 8; start++)
        {
            Entry[] common = tree.LogOfTerm(dice.Between(2, LogTree.Terms));
            var own = CorruptedLog.Generate(dice, tree, common, common.Length / 2, dice.Between(2, 4));
            for (int i = 0; i < 2; i++) own.Respond(GenerateRequest(dice, tree), tree, dice.OneOf(1, 66, 67, 100));
            if (own.Pieces.Length > 0) new GapProperty(dice, tree, common, own).Run();
        }
    }

    public void Submit(PersistBatch batch)
    {
        if (batch.Fills.Count == 0) return;
        Entry[] before = _tree.UpTo(_lastPiece[0].Position)[..^1];
        SameList("the fills that are written", before[^batch.Fills.Count..].Select(entry => entry.Position), batch.Fills.Select(entry => entry.Position));
    }

    public void Submit(SnapshotRequest request) => throw new NotSupportedException();

    public void OnCommandResult(ulong token, CommandStatus status, NodeId leader, ReadOnlySpan<byte> reply) => throw new NotSupportedException();

    public void OnOperationResult(ulong token, OperationOutcome outcome, ReadOnlySpan<byte> reply) => throw new NotSupportedException();

    public void OnReadResult(ulong token, ReadStatus status, long appliedIndex) => throw new NotSupportedException();

    private static FillRequest GenerateRequest(TestDice dice, LogTree tree)
    {
        LogPosition anchor = LogTree.LastOf(tree.GeneratePath(lengthMin: 1));
        return new FillRequest(anchor, dice.Between(1, anchor.Index));
    }

    private static SnapshotRestore EmptyRestore(KeyValueStore store)
    {
        var applier = new Applier(store, Options.Sessions);
        SnapshotRestore restore = applier.BeginRestore();
        using SnapshotCapture capture = applier.Capture();
        for (var piece = new ArrayBufferWriter<byte>(); capture.WriteNext(piece, out SnapshotSection section); piece.ResetWrittenCount())
            restore.Read(section, piece.WrittenSpan);
        return restore;
    }

    private void Run()
    {
        Pump();
        Holds(_requests.Any(sent => sent.Request.Anchor == _lastPiece[0].Position), "a node asks for a fill when it starts");
        foreach ((_, FillRequest request) in _requests)
            Same("from where a node asks at first", Math.Min(Log.LastIndex + 1, request.Anchor.Index), request.From);
        if (_isWitness && _own.Path.Length > 0) Deliver(Three.Voters[1], new FillRequest(Log.Last, From: 1));
        bool isDisturbed = _dice.Chance(0.4);
        RespondToAll(isDisturbed);

        // One round of requests is enough if every peer has the whole gap, and the node's own log has not diverged from the piece.
        bool IsRepairableInOneRound(Entry[] piece) => !isDisturbed && LogTree.Has(_tree.UpTo(piece[0].Position), LogTree.LastOf(_own.Path))
            && _peers.All(peer => peer.SnapshotIndex <= _own.Path.Length && peer.Contains(piece[0].Position));
        if (IsRepairableInOneRound(_lastPiece)) Holds(!_node.IsFilling, "peers that have all of a gap fill it in one round");
        bool isPatient = _dice.Chance(0.7);
        for (int idle = 0; isPatient && idle < 2 && _node.IsFilling;) idle = NextRound() ? 0 : idle + 1;
        Check(piece => isPatient ? IsKnown(piece) : IsRepairableInOneRound(piece), isPatient);
    }

    /// <returns>Whether the node has asked for anything new.</returns>
    private bool NextRound()
    {
        _now += Options.Raft.ElectionTimeoutMin;
        _node.Tick(_now);
        int before = _asked.Count;
        Pump();
        SameList("the peers that are asked again", Three.Voters[1..].ToArray(), _requests.Select(sent => sent.To).Distinct());
        RespondToAll(isDisturbed: false);
        return _asked.Count > before;
    }

    private void RespondToAll(bool isDisturbed)
    {
        for (int count = 0; _requests.TryDequeue(out (NodeId To, FillRequest Request) sent); count++)
        {
            Assert.True(count < 10_000, "the node never comes to rest");
            if (isDisturbed && _dice.Chance(0.15)) Disturb();
            if (_peers.ElementAtOrDefault((int)sent.To.Value - 2)?.Respond(sent.Request, _tree, _bytesMax) is var (response, entries))
                Deliver(sent.To, response, isDisturbed && !_isWitness && _dice.Chance(0.3) ? Spoil(entries) : entries);
            if (!isDisturbed || _requests.Count == 0 || _dice.Chance(0.7)) Pump();
        }
    }

    /// <summary>Strips the entries' data, or turns them into membership entries that cannot be decoded.</summary>
    private Entry[] Spoil(Entry[] entries) =>
        _dice.Chance(0.5) ? LogTree.WithoutData(entries) : Array.ConvertAll(entries, entry => entry with { Kind = EntryKind.Membership });

    /// <summary>Delivers another input in the same pass as a response.</summary>
    private void Disturb()
    {
        NodeId from = Three.Voters[1];
        if (_logFromLeader is not null || !_node.IsFilling || _dice.Chance(0.5))
        {
            bool wasFilling = _node.IsFilling && _logFromLeader is null;
            Deliver(from, new StaleTerm(_node.Raft.Term + 1));
            Deliver(from, GenerateRequest(_dice, _tree));
            Pump();
            if (wasFilling) Holds(_node.IsFilling, "a new term does not end the filling");
            return;
        }

        Entry[] kept = _own.Path[.._dice.Between(_own.SnapshotIndex, _own.Path.Length)];
        var entry = new Entry(new LogPosition(_node.Raft.Term + 1, kept.Length + 1), EntryKind.Noop, default);
        Deliver(from, new AppendRequest(entry.Term, LogTree.LastOf(kept), CommitIndex: 0, Round: 1, EntryCount: 1), [entry]);
        _logFromLeader = [.. kept, entry];
    }

    /// <summary>Whether the nodes together can link a piece back to the log. The node consults its own pieces once a peer has responded.</summary>
    private bool IsKnown(Entry[] piece)
    {
        bool PeerLeadsTo(LogPosition entry) => _peers.Any(peer => peer.LogLeadsTo(entry) || peer.PiecesLeadingTo(entry).Any());
        if (!PeerLeadsTo(piece[0].Position)) return false;
        for (LogPosition entry = piece[0].Position; entry.Index > _own.SnapshotIndex; entry = _tree.Before(entry))
        {
            bool isOwn = _own.PiecesLeadingTo(entry).Any();
            if (_own.Contains(_tree.Before(entry))) return isOwn || _own.LogLeadsTo(entry) || PeerLeadsTo(entry);
            bool IsGivenBy(CorruptedLog peer) => peer.LogLeadsTo(entry) ? entry.Index - 1 > peer.SnapshotIndex : peer.PiecesLeadingTo(entry).Any();
            if (!isOwn && !_peers.Any(IsGivenBy)) return false;
        }

        return false;
    }

    private void Check(Func<Entry[], bool> mustJoin, bool isPatient)
    {
        LogPosition start = LogTree.LastOf(_own.Path), end = _lastPiece[^1].Position;
        bool isOvertaken = _lastPiece[0].Index <= _own.SnapshotIndex || !LogTree.Has(_tree.UpTo(end), Log.Base);
        bool hasIntactPeer = _peers.Any(peer => peer.SnapshotIndex == 0 && peer.Contains(_lastPiece[0].Position));
        if (_logFromLeader is not null || mustJoin(_lastPiece) || (isPatient && hasIntactPeer))
            Holds(!_node.IsFilling, "a node stops asking when no answer can help any more");
        if (_logFromLeader is null && mustJoin(_lastPiece))
            Same("where a log ends, and whether it is whole", (_mayBeFilled || end > start ? end : start, _mayBeFilled), (Log.Last, !_node.Raft.IsRecovering));
        if (_logFromLeader is null)
            Holds(Log.Last == end || (Log.Last == start && _node.Raft.IsRecovering), "only the last gap is filled before a loss is accepted");
        Holds(_node.Raft.IsRecovering || (_mayBeFilled && _logFromLeader is null), "a node that may lack more than the gap stays recovering");
        LogPosition before = Log.Last;
        if (_dice.Chance(0.3) && _node.AcceptLoss(_now).Outcome != LossOutcome.Accepted) Same("the end of the log after a refused order", before, Log.Last);
        bool isAccepted = _node.AcceptLoss(_now, Three.Voters).Outcome == LossOutcome.Accepted;
        Pump();
        Holds(Log.Last >= before, "an order shortens no log");
        if (!isAccepted || isOvertaken || _logFromLeader is not null) return;
        foreach (Entry[] piece in _own.Pieces.Where(mustJoin)) Holds(Log.Last >= piece[^1].Position, "a loss begins at the first gap that no node can fill");
    }

    private void Deliver<TMessage>(NodeId from, in TMessage message, Entry[]? entries = null)
        where TMessage : struct, IPeerMessage<TMessage>
    {
        _frame.Reset();
        MessageEncoder.Write(_frame, message, new Attachment(entries.AsSpan()));
        _node.Deliver(from, default, _frame.WrittenSpan, _now);
    }

    private void Pump()
    {
        _node.Pump(_now);
        foreach ((NodeId to, FillRequest request, _) in _output.Sent<FillRequest>())
        {
            _requests.Enqueue((to, request));
            _asked.Add(request);
        }

        foreach ((_, FillAnswer response, Entry[] entries) in _output.Sent<FillAnswer>())
        {
            Entry[] due = _tree.UpTo(response.Anchor)[(int)response.Previous.Index..^1];
            SameList("the entries that a node gives", due.Select(entry => (entry.Position, entry.Kind)), entries.Select(entry => (entry.Position, entry.Kind)));
        }

        _output.Clear();
        Entry[] path = _logFromLeader ?? _tree.UpTo(Log.Last);
        if (_isWitness) Same("the end of a witness's log", LogTree.LastOf(path), Log.Last);
        else LogTree.Compare(path, Log);
        Holds(LogTree.Has(path, Log.Base), "a log goes on from its snapshot");
    }
}
