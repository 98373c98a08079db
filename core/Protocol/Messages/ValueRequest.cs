using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>
/// A member asks the others for a value that is damaged in its pages (K6). The key is attached. From feature level 0.3 on; of no term, for it is committed state.
/// </summary>
/// <param name="Revision">At which the key got the value.</param>
/// <param name="Digest">Of that version.</param>
/// <param name="Length">Bytes of the value.</param>
internal readonly record struct ValueRequest(long Revision, ulong Digest, int Length) : IPeerMessage<ValueRequest>
{
    public static MessageKind Kind => MessageKind.ValueRequest;

    public TermRule SentIn => TermRule.Any;

    public static ValueRequest Read(ref BodyReader body)
    {
        var message = new ValueRequest(body.Int64(min: 1), body.UInt64(), body.Int32(min: 0));
        _ = body.Attachment();
        return message;
    }

    public void Write(ref BodyWriter body) => body.Int64(Revision).UInt64(Digest).Int32(Length);

    public string Describe() => $"{Length} bytes of revision {Revision}?";
}

/// <summary>The answer to a <see cref="ValueRequest"/>, from a member that has the version. The value is attached.</summary>
/// <param name="Digest">As in the request.</param>
internal readonly record struct ValueAnswer(ulong Digest) : IPeerMessage<ValueAnswer>
{
    public static MessageKind Kind => MessageKind.ValueAnswer;

    public TermRule SentIn => TermRule.Any;

    public static ValueAnswer Read(ref BodyReader body)
    {
        var message = new ValueAnswer(body.UInt64());
        _ = body.Attachment();
        return message;
    }

    public void Write(ref BodyWriter body) => body.UInt64(Digest);

    public string Describe() => $"version {Digest:x16}";
}
