using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.World.Network;

/// <summary>Writes frames that no correct node would send, each chosen so that its receiver knows enough to detect the forgery.</summary>
/// <param name="forgingNode">The faulty sender. It must be running.</param>
/// <param name="receiver">The receiver. It must be running.</param>
/// <param name="network">The network, which knows the requests that the receiver has sent to other nodes.</param>
internal sealed class Forger(SimulatedNode forgingNode, SimulatedNode receiver, SimulatedNetwork network)
{
    /// <summary>The last term that can be encoded. No election is possible after it.</summary>
    private const long TermsEnd = 1L << 48;

    private const long ImplausibleValue = 1L << 50;

    private readonly FrameBuffer _frame = new();
    private readonly RaftNode _receiver = receiver.Node!.Raft;

    private bool IsLeading => _receiver.Leader == forgingNode.Id && !_receiver.IsLeader;

    private bool IsLedByAnother => _receiver.IsLeader || (!_receiver.Leader.IsNone && _receiver.Leader != forgingNode.Id);

    /// <summary>The last entry that the receiver considers committed.</summary>
    private LogPosition Committed => new(_receiver.Log.TryTermAt(_receiver.CommitIndex, out long term) ? term : 0, _receiver.CommitIndex);

    /// <summary>Returns the forged frame, or null if the receiver could not currently detect the forgery or a correct node might send the frame.</summary>
    public byte[]? Write(Forgery what, long by)
    {
        _frame.Reset();
        if (_receiver.Term == 0 || !IsImpossible(what)) return null;
        Write(what, _receiver.Term, by);
        return _frame.WrittenSpan.IsEmpty ? null : _frame.WrittenSpan.ToArray();
    }

    private bool IsImpossible(Forgery what) => what switch
    {
        Forgery.SecondHeartbeat or Forgery.SecondAppend or Forgery.SecondSnapshot => IsLedByAnother,
        Forgery.SecondHandOver => IsLedByAnother && !_receiver.IsLeader,
        Forgery.UnreadableMembers or Forgery.MisfitChunk => IsLeading,
        Forgery.ChangedEntry or Forgery.DeniedEntry => IsLeading && _receiver.CommitIndex > 0 && _receiver.AgreedIndex >= _receiver.CommitIndex,
        Forgery.WrongMajority => IsLeading && receiver.Node!.AppliedIndex > 0 && !receiver.HasDiverged && !forgingNode.HasDiverged,
        Forgery.UnstartedRound or Forgery.UnmadeEntry or Forgery.UnsentEntry => _receiver.IsLeader,
        Forgery.StolenRead or Forgery.StolenCommand => IsLedByAnother && !_receiver.IsLeader,
        Forgery.UnaskedFill => !receiver.Node!.IsFilling,
        _ => true,
    };

    private void Write(Forgery what, long term, long by)
    {
        long last = _receiver.Log.LastIndex;
        switch (what)
        {
            case Forgery.SecondHeartbeat:
                MessageEncoder.Write(_frame, new Heartbeat(term, last, by));
                break;
            case Forgery.SecondAppend:
                Append(term, Committed, EntryKind.Noop, []);
                break;
            case Forgery.SecondSnapshot:
                MessageEncoder.Write(_frame, new SnapshotChunk(term, new SnapshotId(new LogPosition(term, last + by), 100, 7), 0), new(new byte[10]));
                break;
            case Forgery.SecondHandOver:
                MessageEncoder.Write(_frame, new TimeoutNow(term));
                break;
            case Forgery.ChangedEntry or Forgery.DeniedEntry:
                LogPosition other = Committed with { Term = Committed.Term == term ? term - 1 : term };
                if (other.Term == 0) break;
                if (what == Forgery.ChangedEntry) MessageEncoder.Write(_frame, new AppendRequest(term, other, 0, 0, 0));
                else MessageEncoder.Write(_frame, Notice(RecoveryStep.Contradiction, 0) with { Last = other });
                break;
            case Forgery.WrongMajority:
                Node node = receiver.Node!;
                MessageEncoder.Write(_frame, new DigestNotice(term, node.AppliedIndex, node.Digest ^ (ulong)by, ByMajority: true));
                break;
            case Forgery.UnreadableMembers:
                Append(term, _receiver.Log.Last, EntryKind.Membership, UnreadableMembers.Write(by + last));
                break;
            case Forgery.MisfitChunk:
                foreach (PeerProgress peer in forgingNode.Node!.Raft.Peers)
                {
                    if (peer.Id == receiver.Id && peer.Transfer is { Snapshot: { Bytes: > 1 } snapshot })
                        MessageEncoder.Write(_frame, new SnapshotChunk(term, snapshot, snapshot.Bytes - 1), new(new byte[1]));
                }

                break;
            default:
                WriteResponse(what, term, by);
                break;
        }
    }

    private void WriteResponse(Forgery what, long term, long by)
    {
        long last = _receiver.Log.LastIndex;
        switch (what)
        {
            case Forgery.UnstartedRound:
                MessageEncoder.Write(_frame, new HeartbeatResponse(term, _receiver.Round + by, forgingNode.Identity));
                break;
            case Forgery.UnmadeEntry:
                MessageEncoder.Write(_frame, new AppendAccepted(term, new LogPosition(term, last + by), 0, 0, forgingNode.Identity));
                break;
            case Forgery.UnsentEntry:
                MessageEncoder.Write(_frame, new AppendRejected(term, last + by, LogPosition.Origin, 0, forgingNode.Identity));
                break;
            case Forgery.TermBeyondReason:
                MessageEncoder.Write(_frame, new StaleTerm(TermsEnd));
                break;
            case Forgery.IndexBeyondReason:
                MessageEncoder.Write(_frame, new Heartbeat(term, ImplausibleValue + by, 0));
                break;
            case Forgery.VoteForAnother:
                MessageEncoder.Write(_frame, new VoteResponse(term, Granted: true, new NodeIdentity((ulong)by), forgingNode.Identity));
                break;
            case Forgery.StolenRead:
                if (network.LastRequestId(receiver.Position, MessageKind.ReadIndexRequest) is { } read)
                    MessageEncoder.Write(_frame, new ReadIndexResponse(read, 0));
                break;
            case Forgery.StolenCommand:
                if (network.LastRequestId(receiver.Position, MessageKind.ForwardedCommand) is { } command)
                    MessageEncoder.Write(_frame, new ForwardedResult(command, CommandStatus.Applied));
                break;
            case Forgery.UnaskedFill:
                Entry[] entries = [new(new LogPosition(term, last + by), EntryKind.Noop, default)];
                MessageEncoder.Write(_frame, new FillAnswer(new LogPosition(term, last + by + 1), new LogPosition(term, last + by - 1), 1), new(entries));
                break;
            case Forgery.CopyOfDirectory:
                MessageEncoder.Write(_frame, new PreVoteRequest(term + 1, new LogPosition(term, last + by), forgingNode.Identity, _receiver.Identity));
                break;
            case Forgery.UnaskedReport:
                MessageEncoder.Write(_frame, Notice(RecoveryStep.Answer, (ulong)by));
                break;
            default:
                throw new InvalidOperationException($"unknown forgery {what}");
        }
    }

    private void Append(long term, LogPosition previous, EntryKind kind, byte[] payload) => MessageEncoder.Write(
        _frame, new AppendRequest(term, previous, previous.Index + 1, 0, 1),
        new([new Entry(new LogPosition(term, previous.Index + 1), kind, payload)]));

    private RecoveryNotice Notice(RecoveryStep step, ulong id) =>
        new(_receiver.Term, step, id, LogPosition.Origin, RecoveryReason.None, KnowsLeader: false, MayLead: true, forgingNode.Identity);
}
