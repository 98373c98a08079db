using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;
using DEngine.Simulation.Scenarios.Steps;

namespace DEngine.Simulation.World.Network;

/// <summary>Encodes the frame that a scenario spells out.</summary>
internal static class HandMadeFrame
{
    public static byte[] Encode(SendStep step, NodeIdentity sender, NodeIdentity receiver) => step.Kind switch
    {
        MessageKind.PreVoteRequest => Encode(new PreVoteRequest(step.Term, step.Position, sender, receiver)),
        MessageKind.PreVoteResponse => Encode(new PreVoteResponse(step.Term, step.Flag, receiver)),
        MessageKind.VoteRequest => Encode(new VoteRequest(step.Term, step.Position, step.Flag, sender, receiver)),
        MessageKind.VoteResponse => Encode(new VoteResponse(step.Term, step.Flag, receiver, sender)),
        MessageKind.AppendRequest => Encode(new AppendRequest(step.Term, step.Position, step.Index, step.Round, step.Entries.Count), new(EntriesOf(step))),
        MessageKind.AppendAccepted => Encode(new AppendAccepted(step.Term, step.Position, step.Round, Follower: sender)),
        MessageKind.AppendRejected => Encode(new AppendRejected(step.Term, step.Index, step.Position, step.Round, sender)),
        MessageKind.Heartbeat => Encode(new Heartbeat(step.Term, step.Index, step.Round)),
        MessageKind.HeartbeatResponse => Encode(new HeartbeatResponse(step.Term, step.Round, sender)),
        MessageKind.TimeoutNow => Encode(new TimeoutNow(step.Term)),
        MessageKind.StaleTerm => Encode(new StaleTerm(step.Term)),
        _ => throw new InvalidOperationException($"{step.Kind} is not made by hand"),
    };

    private static Entry[] EntriesOf(SendStep step) =>
        [.. step.Entries.Select((term, i) => new Entry(new LogPosition(term, step.Position.Index + 1 + i), EntryKind.Noop, default))];

    private static byte[] Encode<TMessage>(in TMessage message, in Attachment attachment = default)
        where TMessage : struct, IPeerMessage<TMessage>
    {
        var frame = new FrameBuffer();
        MessageEncoder.Write(frame, message, attachment);
        return frame.WrittenSpan.ToArray();
    }
}
