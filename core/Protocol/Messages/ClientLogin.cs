using System.Buffers;
using System.Text;
using System.Text.Unicode;
using DEngine.Protocol.Access;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>
/// Native client to any node: later requests of this connection are of the user whose name and password are attached. A <see cref="ClientResult"/> answers,
/// with the reason as its reply if the login has failed, and as overloaded if the password was not looked at. An empty name logs no user in, and only has the
/// node catch up with its leader.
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

    /// <summary>Total.</summary>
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
