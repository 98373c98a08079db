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

/// <summary>Helpers that perform the usual actions of peers and clients.</summary>
internal sealed partial class ScriptedNode
{
    public static Membership Voters(int count, params Member[] others) =>
        new([.. Enumerable.Range(1, count).Select(id => new Member(new NodeId((uint)id), MembershipRole.Voter)), .. others]);

    public static Member Learner(uint id) => new(new NodeId(id), MembershipRole.Learner);

    /// <summary>Lists node 1 as a witness in the configuration file, so it becomes one with its first entry or snapshot without data.</summary>
    public static NodeStart MayBeWitness(NodeStart start) => start with
    {
        Listed = new Membership([new Member(new NodeId(1), MembershipRole.Voter, Attributes: MemberAttributes.Witness), .. start.Membership.Members[1..]]),
    };

    /// <summary>Makes the log begin after a snapshot.</summary>
    public static NodeStart StartingAfter(NodeStart start, LogPosition last, TimeSpan time = default, bool lacksData = false) => start with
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

    /// <summary>A node that follows node 2 in term 1, and has applied the given number of entries.</summary>
    public static ScriptedNode Following(int entries = 0, NodeOptions? options = null, Membership? members = null, Func<NodeStart, NodeStart>? change = null)
    {
        var node = new ScriptedNode(options, members, change);
        node.Follow(2, term: 1);
        node.Apply(entries);
        node._sent.Clear();
        return node;
    }

    /// <summary>Creates a command payload of the given total size. The state machine replies with the bytes after the header.</summary>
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
        PumpAndPersist();
    }

    /// <summary>Delivers entries of the given size from the leader, without ending the pass.</summary>
    public void Append(int count = 1, int size = 100, EntryKind kind = EntryKind.Command)
    {
        byte[] payload = kind == EntryKind.Command ? Command(size - Entry.HeaderSize) : [];
        Append([.. Enumerable.Range(1, count).Select(i => new Entry(new LogPosition(Raft.Term, Raft.Log.LastIndex + i), kind, payload))]);
    }

    public void Append(Entry[] entries) => Receive(Raft.Leader.Value, new AppendRequest(Raft.Term, Raft.Log.Last, 0, 1, entries.Length), new(entries));

    public void Append(Membership members) =>
        Append([new Entry(new LogPosition(Raft.Term, Raft.Log.LastIndex + 1), EntryKind.Membership, MembershipFormat.Write(members))]);

    /// <summary>Delivers the leader's commit index, by default the last index, without ending the pass.</summary>
    public void Commit(long? index = null) => Receive(Raft.Leader.Value, new Heartbeat(Raft.Term, index ?? Raft.Log.LastIndex, 1));

    public void Apply(int count = 1, int size = 100, EntryKind kind = EntryKind.Command)
    {
        Append(count, size, kind);
        Commit();
        PumpAndPersist();
    }

    /// <summary>Has the leader commit a membership without this node, and keep sending to it.</summary>
    public void Remove()
    {
        Append(new Membership(Raft.Membership.Members[1..].ToArray(), removed: [Node.Id]));
        Commit();
        PumpAndPersist();
        Assert.Equal((false, false), (Raft.IsMember, Raft.IsOutside));
    }

    /// <summary>Has the leader report a different digest, on which no majority has decided.</summary>
    public void CauseDigestMismatch()
    {
        Receive(Raft.Leader.Value, new DigestNotice(Raft.Term, Node.AppliedIndex, Node.Digest ^ 1, ByMajority: false));
        Assert.Equal(Node.AppliedIndex, Node.DoubtIndex);
    }

    /// <summary>Delivers an append from a later leader that contradicts an entry which this node has applied.</summary>
    public void Abandon()
    {
        Receive(3, new AppendRequest(Raft.Term + 1, new LogPosition(Raft.Term + 1, Node.AppliedIndex), 0, 1, 0));
        Assert.True(Raft.IsAbandoned);
    }

    /// <summary>Has all voters elect the node. The pass in which it wins is not ended, unless it is the only voter.</summary>
    public void Elect()
    {
        Wait(DefaultOptions.Raft.ElectionTimeoutMax);
        foreach ((uint to, PreVoteRequest request) in Take<PreVoteRequest>()) Receive(to, new PreVoteResponse(request.Term, Granted: true));
        PumpAndPersist();
        foreach ((uint to, VoteRequest request) in Take<VoteRequest>()) Receive(to, new VoteResponse(request.Term, Granted: true));
        Assert.True(Raft.IsLeader);
    }

    /// <summary>Has the peers, by default all, acknowledge the leader's entire log and its latest round.</summary>
    public void Acknowledge(params uint[] peers)
    {
        PumpAndPersist();
        foreach (uint peer in peers.Length > 0 ? peers : [.. Raft.Peers.ToArray().Select(peer => peer.Id.Value)])
            Receive(peer, new AppendAccepted(Raft.Term, Raft.Log.Last, Raft.Round));
        Pump();
    }

    /// <summary>Lets time pass with no response from any peer, so that the leader steps down within its term.</summary>
    public void LoseQuorum()
    {
        long term = Raft.Term;
        Wait(DefaultOptions.Raft.ElectionTimeoutMax);
        Assert.Equal((false, term), (Raft.IsLeader, Raft.Term));
    }

    /// <summary>Returns the digest of a correct node that has applied this node's log up to an index.</summary>
    public ulong DigestAt(long index)
    {
        var applier = new Applier(new EchoMachine(), DefaultOptions.Sessions);
        for (long i = 1; i <= index; i++) applier.Apply(Raft.Log[i], out _);
        return applier.Digest;
    }

    /// <summary>Reports that a snapshot has been received completely and is durable, without ending the pass.</summary>
    /// <param name="last">The snapshot's last position.</param>
    /// <param name="time">The cluster time at that position.</param>
    /// <param name="lacksData">Whether the snapshot is for a witness.</param>
    /// <param name="isVouchedFor">Whether the leader of this term sent the snapshot.</param>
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

    /// <summary>Completes the only requested save, with a snapshot of the given size.</summary>
    public SnapshotId FinishSave(long bytes = 100)
    {
        var snapshot = new SnapshotId(Assert.Single(TakeRequests<SaveRequest>()).Capture.Last, bytes, 0);
        Node.OnSnapshot(new SnapshotResult.Saved(snapshot), Now);
        PumpAndPersist();
        return snapshot;
    }

    public SnapshotId Save(long bytes = 100)
    {
        Assert.True(Node.SaveSnapshot());
        return FinishSave(bytes);
    }

    private static SnapshotRestore Restore(IStateMachine machine, Membership members, LogPosition last, TimeSpan time, bool lacksData)
    {
        var applier = new Applier(new EchoMachine(), DefaultOptions.Sessions);
        EntryKind kind = lacksData ? EntryKind.Omitted : EntryKind.Noop;
        for (long index = 1; index <= last.Index; index++) applier.Apply(new Entry(last with { Index = index }, kind, default, new(time, default)), out _);
        var restore = new SnapshotRestore(new SessionTable(DefaultOptions.Sessions), machine.BeginRestore());
        using SnapshotCapture capture = applier.Capture(members);
        var piece = new ArrayBufferWriter<byte>();
        for (; capture.WriteNext(piece, out SnapshotSection section); piece.ResetWrittenCount()) restore.Read(section, piece.WrittenSpan);
        return restore;
    }
}
