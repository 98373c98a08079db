using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.World.Network;

/// <summary>Encodes a frame that a scenario specifies. Values that a scenario cannot know, such as the id of a request, are taken from the world.</summary>
internal sealed class HandMadeFrame(SendStep step, SimulatedNode sender, SimulatedNode receiver, SimulatedWorld world)
{
    private long Term => Number("term");

    private long Round => Number("round");

    private ulong Id => (ulong)Number("id");

    private NodeId Named => new((uint)Number("node"));

    public byte[] Encode() => step.Kind switch
    {
        MessageKind.PreVoteRequest => Encode(new PreVoteRequest(Term, step.Position, sender.Identity, receiver.Identity)),
        MessageKind.PreVoteResponse => Encode(new PreVoteResponse(Term, Has("granted"), receiver.Identity)),
        MessageKind.VoteRequest => Encode(new VoteRequest(Term, step.Position, Has("transfer"), sender.Identity, receiver.Identity)),
        MessageKind.VoteResponse => Encode(new VoteResponse(Term, Has("granted"), receiver.Identity, sender.Identity)),
        MessageKind.AppendRequest => Encode(new AppendRequest(Term, step.Position, Number("commit"), Round, step.Entries.Count), new(Entries())),
        MessageKind.AppendAccepted => Encode(new AppendAccepted(Term, step.Position, Round, Follower: sender.Identity)),
        MessageKind.AppendRejected => Encode(new AppendRejected(Term, Number("index"), step.Position, Round, sender.Identity)),
        MessageKind.Heartbeat => Encode(new Heartbeat(Term, Number("commit"), Round)),
        MessageKind.HeartbeatResponse => Encode(new HeartbeatResponse(Term, Round, sender.Identity)),
        MessageKind.TimeoutNow => Encode(new TimeoutNow(Term)),
        MessageKind.StaleTerm => Encode(new StaleTerm(Term)),
        MessageKind.SnapshotChunk => Encode(new SnapshotChunk(Term, SnapshotOf(sender), Number("offset")), new(new byte[Number("zeros")])),
        MessageKind.SnapshotProgress => Encode(new SnapshotProgress(Term, SnapshotOf(receiver), Number("offset"), sender.Identity)),
        MessageKind.DigestNotice => Encode(new DigestNotice(Term, Number("index"), (ulong)Number("digest"), Has("majority"))),
        MessageKind.DigestReport => Encode(new DigestReport(Term, Number("index"), (ulong)Number("digest"))),
        MessageKind.RecoveryNotice => Encode(new RecoveryNotice(
            Term, (RecoveryStep)Number("step"), Id, step.Position, (RecoveryReason)Number("reason"), Has("knows-leader"), Has("may-lead"), sender.Identity)),
        MessageKind.IdentityNotice => Encode(Has("life")
            ? new IdentityNotice(Term, receiver.Identity, new Incarnation((uint)Number("life"), Nonce: 1), step.Position)
            : new IdentityNotice(Term, NodeIdentity.None, Incarnation.None, step.Position)),
        MessageKind.ForwardedCommand =>
            Encode(new ForwardedCommand(Id, Has("session") ? EntryKind.RegisterSession : EntryKind.Command, Term), new("made by hand"u8)),
        MessageKind.ForwardedResult => Encode(new ForwardedResult(IdOf(MessageKind.ForwardedCommand), (CommandStatus)Number("status"))),
        MessageKind.ReadIndexRequest => Encode(new ReadIndexRequest(Id, Has("lease") ? ReadConsistency.Lease : ReadConsistency.Linearizable)),
        MessageKind.ReadIndexResponse => Encode(new ReadIndexResponse(IdOf(MessageKind.ReadIndexRequest), Has("refused") ? -1 : Number("index"))),
        MessageKind.FillRequest => Encode(new FillRequest(step.Anchor, Number("index"))),
        MessageKind.FillAnswer => Encode(new FillAnswer(step.Anchor, step.Position, step.Entries.Count), new(Entries())),
        MessageKind.OrderRequest => Encode(new OrderRequest(Id, (ulong)Number("token"), CreateAdminRequest())),
        MessageKind.OrderResponse =>
            Encode(new OrderResponse(IdOf(MessageKind.OrderRequest), (ulong)Number("token"), new AdminResponse((AdminStatus)Number("answer"), Named))),
        MessageKind.JoinProbe => Encode(new JoinProbe(Id, Has("answers") ? world.Addresses.Of(sender.Position) : null)),
        _ => throw new InvalidOperationException($"{step.Kind} is not a message between nodes"),
    };

    private long Number(string field) => step.Numbers.GetValueOrDefault(field);

    private bool Has(string field) => step.Numbers.ContainsKey(field);

    private ulong IdOf(MessageKind question) => Has("id") ? Id : world.Network.LastRequestId(receiver.Position, question) ?? 0;

    private SnapshotId SnapshotOf(SimulatedNode leader) =>
        Has("size") ? new SnapshotId(step.Position, Number("size"), Checksum: 0) : leader.Node!.Raft.Snapshot;

    private AdminRequest CreateAdminRequest() => (AdminRequestKind)Number("order") switch
    {
        AdminRequestKind.Join => AdminRequest.Join(Named, address: null),
        AdminRequestKind.JoinSelf => AdminRequest.JoinSelf(Named, world.Addresses.Of(sender.Position) ?? "nowhere"),
        AdminRequestKind.Change => AdminRequest.Change([], [Named]),
        AdminRequestKind.Transfer => AdminRequest.Transfer(Named),
        _ => AdminRequest.StepDown(Named),
    };

    private Entry[] Entries() =>
        [.. step.Entries.Select((term, i) => new Entry(new LogPosition(term, step.Position.Index + 1 + i), EntryKind.Noop, default))];

    private static byte[] Encode<TMessage>(in TMessage message, in Attachment attachment = default)
        where TMessage : struct, IPeerMessage<TMessage>
    {
        var frame = new FrameBuffer();
        MessageEncoder.Write(frame, message, attachment);
        return frame.WrittenSpan.ToArray();
    }
}
