using DEngine.Protocol.Access;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>
/// Sent by one member that stores data to another, to share the attached <see cref="CredentialProof"/>s. Used from feature level 0.3 on.
/// It belongs to no term, and has no response.
/// </summary>
internal readonly record struct LoginNotice : IPeerMessage<LoginNotice>
{
    public static MessageKind Kind => MessageKind.LoginNotice;

    public TermRule SentIn => TermRule.Any;

    public static LoginNotice Read(ref BodyReader body)
    {
        int bytes = body.Attachment();
        body.Require(bytes % CredentialProof.Bytes == 0);
        return default;
    }

    public void Write(ref BodyWriter body)
    {
    }

    public string Describe() => "proofs of logins";
}
