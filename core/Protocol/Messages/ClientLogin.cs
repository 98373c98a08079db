using System.Buffers;
using System.Text;
using System.Text.Unicode;
using DEngine.Protocol.Access;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>
/// Sent by a native client to any node, to authenticate the connection's later requests with the attached user name and password. The response is a
/// <see cref="ClientResult"/>. Its reply contains the reason if authentication failed, and its status is Overloaded if the password was not checked. An empty
/// name authenticates no user, and only makes the node catch up with its leader.
/// </summary>
/// <param name="Id">Chosen by the client; echoed.</param>
internal readonly record struct ClientLogin(ulong Id) : IMessage<ClientLogin>
{
    public static MessageKind Kind => MessageKind.ClientLogin;

    public static ClientLogin Read(ref BodyReader body)
    {
        var message = new ClientLogin(body.UInt64());
        body.Attachment();
        return message;
    }

    public static byte[] Encode(string user, string password)
    {
        var bytes = new ArrayBufferWriter<byte>();
        new FieldWriter(bytes).Name(user).Bytes(Encoding.UTF8.GetBytes(password));
        return bytes.WrittenSpan.ToArray();
    }

    /// <summary>Parses the attached credentials. Returns false, and never throws, if they are malformed.</summary>
    public static bool TryRead(ReadOnlySpan<byte> attached, out string user, out string password)
    {
        var fields = new FieldReader(attached.ToArray());
        user = fields.Name();
        ReadOnlySpan<byte> bytes = fields.Bytes().Span;
        password = Encoding.UTF8.GetString(bytes);
        return fields.IsComplete && Utf8.IsValid(bytes);
    }

    public void Write(ref BodyWriter body) => body.UInt64(Id);
}
