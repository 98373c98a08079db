using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>
/// Asks the other members for a value that is corrupted in the sender's pages (K6). The key is attached. Used from feature level 0.3 on. It belongs to no term,
/// because the value is committed state.
/// </summary>
/// <param name="Revision">The revision at which the key was set to the value.</param>
/// <param name="Digest">The digest of that version of the key.</param>
/// <param name="Length">The length of the value, in bytes.</param>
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

/// <summary>The response to a <see cref="ValueRequest"/>, from a member that has the version. The value is attached.</summary>
/// <param name="Digest">The digest from the request.</param>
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
