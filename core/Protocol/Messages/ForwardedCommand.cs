using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>A follower hands a client's command to the leader. The payload (a <see cref="SessionEnvelope"/> or empty) is attached.</summary>
/// <param name="Id">An ID that the follower increments for each command, and never reuses.</param>
/// <param name="Kind"><see cref="EntryKind.Command"/> or <see cref="EntryKind.RegisterSession"/>.</param>
/// <param name="LeaderTerm">The only term in which the command may be proposed.</param>
internal readonly record struct ForwardedCommand(ulong Id, EntryKind Kind, long LeaderTerm) : IPeerMessage<ForwardedCommand>
{
    static MessageKind IMessage<ForwardedCommand>.Kind => MessageKind.ForwardedCommand;

    public TermRule SentIn => TermRule.Any;

    public static ForwardedCommand Read(ref BodyReader body)
    {
        var message = new ForwardedCommand(body.UInt64(), body.Enum<EntryKind>(), body.Int64(min: 0));
        body.Require(message.Kind is EntryKind.Command or EntryKind.RegisterSession);
        body.Attachment();
        return message;
    }

    public void Write(ref BodyWriter body) => body.UInt64(Id).Byte((byte)Kind).Int64(LeaderTerm);

    public string Describe() => $"{Kind}";
}

/// <summary>The response to a <see cref="ForwardedCommand"/>. The state machine's reply is attached.</summary>
internal readonly record struct ForwardedResult(ulong Id, CommandStatus Status) : IPeerMessage<ForwardedResult>
{
    public static MessageKind Kind => MessageKind.ForwardedResult;

    public TermRule SentIn => TermRule.Any;

    public static ForwardedResult Read(ref BodyReader body)
    {
        var message = new ForwardedResult(body.UInt64(), body.Enum<CommandStatus>());
        body.Attachment();
        return message;
    }

    public void Write(ref BodyWriter body) => body.UInt64(Id).Byte((byte)Status);

    public string Describe() => $"{Status}";
}
