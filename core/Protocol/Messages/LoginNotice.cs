using DEngine.Protocol.Access;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>A member with data tells another of the attached <see cref="LoginProof"/>s. From feature level 0.3 on; of no term, and without an answer.</summary>
internal readonly record struct LoginNotice : IPeerMessage<LoginNotice>
{
    public static MessageKind Kind => MessageKind.LoginNotice;

    public TermRule SentIn => TermRule.Any;

    public static LoginNotice Read(ref BodyReader body)
    {
        int bytes = body.Attachment();
        body.Require(bytes % LoginProof.Bytes == 0);
        return default;
    }

    public void Write(ref BodyWriter body)
    {
    }

    public string Describe() => "proofs of logins";
}
