using System.Buffers;
using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Nodes.Scripted;

/// <summary>What peers and clients usually do.</summary>
internal sealed partial class ScriptedNode
{
    public static Membership Voters(int count, params Member[] others) =>
        new([.. Enumerable.Range(1, count).Select(id => new Member(new NodeId((uint)id), MembershipRole.Voter)), .. others]);

    public static Member Learner(uint id) => new(new NodeId(id), MembershipRole.Learner);

    /// <summary>The configuration file says that node 1 is a witness: it is one from its first entry or snapshot without data on.</summary>
    public static NodeStart MayBeWitness(NodeStart start) => start with
    {
        Listed = new Membership([new Member(new NodeId(1), MembershipRole.Voter, Attributes: MemberAttributes.Witness), .. start.Membership.Members[1..]]),
    };

    /// <summary>The log begins behind a snapshot.</summary>
    public static NodeStart Behind(NodeStart start, LogPosition last, TimeSpan time = default, bool lacksData = false) => start with
    {
        HardState = new HardState(last.Term, NodeId.None),
        Log = new RaftLog(start: last),
        Snapshot = new SnapshotId(last, 100, 0),
        Restore = Restore(start.StateMachine, start.Membership, last, time, lacksData),
    };

    /// <summary>A node that leads term 1, and has applied the entry that begins it.</summary>
    public static ScriptedNode Leading(NodeOptions? options = null, Membership? members = null)
    {
        var node = new ScriptedNode(options, members);
        node.Elect();
        node.Acknowledge();
        node.Wait(TimeSpan.Zero);
        node._sent.Clear();
        return node;
    }

    /// <summary>A node that follows node 2 in term 1, and has applied so many entries.</summary>
    public static ScriptedNode Following(int entries = 0, NodeOptions? options = null, Membership? members = null, Func<NodeStart, NodeStart>? change = null)
    {
        var node = new ScriptedNode(options, members, change);
        node.Follow(2, term: 1);
        node.Apply(entries);
        node._sent.Clear();
        return node;
    }

    /// <summary>The payload of a command of so many bytes in all, which the state machine answers with what follows the header.</summary>
    public static byte[] Command(int bytes = 30, byte filling = 1)
    {
        byte[] payload = new byte[bytes];
        payload.AsSpan(SessionEnvelope.HeaderSize).Fill(filling);
        return payload;
    }

    public void Submit(ulong token, int bytes = 30, byte filling = 1) => Node.SubmitCommand(token, EntryKind.Command, Command(bytes, filling), Now);

    public void Follow(uint leader, long term)
    {
        Receive(leader, new Heartbeat(term, 0, 1));
        Settle();
    }

    /// <summary>The leader gives entries, each of so many bytes; the pass goes on.</summary>
    public void Append(int count = 1, int size = 100, EntryKind kind = EntryKind.Command)
    {
        byte[] payload = kind == EntryKind.Command ? Command(size - Entry.HeaderSize) : [];
        Append([.. Enumerable.Range(1, count).Select(i => new Entry(new LogPosition(Raft.Term, Raft.Log.LastIndex + i), kind, payload))]);
    }

    public void Append(Entry[] entries) => Receive(Raft.Leader.Value, new AppendRequest(Raft.Term, Raft.Log.Last, 0, 1, entries.Length), new(entries));

    public void Append(Membership members) =>
        Append([new Entry(new LogPosition(Raft.Term, Raft.Log.LastIndex + 1), EntryKind.Membership, MembershipFormat.Write(members))]);

    /// <summary>The leader says what is committed, by default everything; the pass goes on.</summary>
    public void Commit(long? index = null) => Receive(Raft.Leader.Value, new Heartbeat(Raft.Term, index ?? Raft.Log.LastIndex, 1));

    public void Apply(int count = 1, int size = 100, EntryKind kind = EntryKind.Command)
    {
        Append(count, size, kind);
        Commit();
        Settle();
    }

    /// <summary>The leader commits members without this node, and goes on sending to it.</summary>
    public void Remove()
    {
        Append(new Membership(Raft.Membership.Members[1..].ToArray(), removed: [Node.Id]));
        Commit();
        Settle();
        Assert.Equal((false, false), (Raft.IsMember, Raft.IsOutside));
    }

    /// <summary>The leader says that it has another digest, and no majority has decided.</summary>
    public void Doubt()
    {
        Receive(Raft.Leader.Value, new DigestNotice(Raft.Term, Node.AppliedIndex, Node.Digest ^ 1, ByMajority: false));
        Assert.Equal(Node.AppliedIndex, Node.DoubtIndex);
    }

    /// <summary>A later leader has another entry where this node has applied one.</summary>
    public void Abandon()
    {
        Receive(3, new AppendRequest(Raft.Term + 1, new LogPosition(Raft.Term + 1, Node.AppliedIndex), 0, 1, 0));
        Assert.True(Raft.IsAbandoned);
    }

    /// <summary>All voters elect the node. The pass in which it wins goes on, unless it is alone.</summary>
    public void Elect()
    {
        Wait(Usual.Raft.ElectionTimeoutMax);
        foreach ((uint to, PreVoteRequest request) in Take<PreVoteRequest>()) Receive(to, new PreVoteResponse(request.Term, Granted: true));
        Settle();
        foreach ((uint to, VoteRequest request) in Take<VoteRequest>()) Receive(to, new VoteResponse(request.Term, Granted: true));
        Assert.True(Raft.IsLeader);
    }

    /// <summary>The peers, by default all, hold the leader's whole log and have heard its latest round.</summary>
    public void Acknowledge(params uint[] peers)
    {
        Settle();
        foreach (uint peer in peers.Length > 0 ? peers : [.. Raft.Peers.ToArray().Select(peer => peer.Id.Value)])
            Receive(peer, new AppendAccepted(Raft.Term, Raft.Log.Last, Raft.Round));
        Pump();
    }

    /// <summary>No peer answers the leader, which steps down within its term.</summary>
    public void LoseQuorum()
    {
        long term = Raft.Term;
        Wait(Usual.Raft.ElectionTimeoutMax);
        Assert.Equal((false, term), (Raft.IsLeader, Raft.Term));
    }

    /// <summary>The digest of a sound node that has applied this node's log up to an index.</summary>
    public ulong DigestAt(long index)
    {
        var applier = new Applier(new EchoMachine(), Usual.Sessions);
        for (long i = 1; i <= index; i++) applier.Apply(Raft.Log[i], out _);
        return applier.Digest;
    }

    /// <summary>A snapshot has come whole and is durable; the pass goes on.</summary>
    /// <param name="last">Where it ends.</param>
    /// <param name="time">The cluster's time there.</param>
    /// <param name="lacksData">It is for a witness.</param>
    /// <param name="isVouchedFor">The leader of this term has sent it.</param>
    public SnapshotId Install(LogPosition last, TimeSpan time = default, bool lacksData = false, bool isVouchedFor = true)
    {
        var snapshot = new SnapshotId(last, 100, 0);
        if (isVouchedFor) Receive(Raft.Leader.Value, new SnapshotChunk(Raft.Term, snapshot, 0), new(new byte[100]));
        Node.OnSnapshot(new SnapshotResult.Received(snapshot, Restore(Machine, Raft.Membership, last, time, lacksData)), Now);
        return snapshot;
    }

    /// <summary>Takes the requests of one kind that have been made for snapshots.</summary>
    public List<TRequest> TakeRequests<TRequest>()
    {
        List<TRequest> taken = [.. Requests.OfType<TRequest>()];
        Requests.RemoveAll(request => request is TRequest);
        return taken;
    }

    /// <summary>The one snapshot that was asked for is durable, with so many bytes.</summary>
    public SnapshotId FinishSave(long bytes = 100)
    {
        var snapshot = new SnapshotId(Assert.Single(TakeRequests<SnapshotRequest.Save>()).Capture.Last, bytes, 0);
        Node.OnSnapshot(new SnapshotResult.Saved(snapshot), Now);
        Settle();
        return snapshot;
    }

    public SnapshotId Save(long bytes = 100)
    {
        Assert.True(Node.SaveSnapshot());
        return FinishSave(bytes);
    }

    private static SnapshotRestore Restore(IStateMachine machine, Membership members, LogPosition last, TimeSpan time, bool lacksData)
    {
        var applier = new Applier(new EchoMachine(), Usual.Sessions);
        EntryKind kind = lacksData ? EntryKind.Omitted : EntryKind.Noop;
        for (long index = 1; index <= last.Index; index++) applier.Apply(new Entry(last with { Index = index }, kind, default, new(time, default)), out _);
        var restore = new SnapshotRestore(new SessionTable(Usual.Sessions), machine.BeginRestore());
        using SnapshotCapture capture = applier.Capture(members);
        var piece = new ArrayBufferWriter<byte>();
        for (; capture.WriteNext(piece, out SnapshotSection section); piece.ResetWrittenCount()) restore.Read(section, piece.WrittenSpan);
        return restore;
    }
}
