using System.Buffers;
using System.Text;

namespace DEngine.Protocol.Services;

/// <summary>The status of a <see cref="ServiceReply"/>. The values are stored in sessions and sent on the wire, and must never change.</summary>
internal enum ServiceStatus : byte
{
    /// <summary>The body is the reply, as JSON.</summary>
    Ok = 0,

    /// <summary>
    /// The command threw an exception, and changed nothing. The body is the exception's name, followed by ": " and its message if that is known.
    /// </summary>
    Failed = 1,

    /// <summary>
    /// The command is committed, but the replica has halted. It will take effect unless it is skipped. The body is a message that explains this.
    /// </summary>
    Deferred = 2,

    /// <summary>
    /// The idempotency key was already used for a command that was applied, so this command did not run. If the body is empty, that command was a different
    /// one. Otherwise, the body is <see cref="ServiceReply.Evicted"/>.
    /// </summary>
    KeyReused = 3,
}

/// <summary>The reply to a <see cref="ServiceCommand"/>: <c>[20][u8 status][body]</c>. No reply from the store begins with that byte.</summary>
internal readonly record struct ServiceReply(ServiceStatus Status, ReadOnlyMemory<byte> Body)
{
    public const int HeaderSize = 2;

    private const byte Mark = 0x20;

    /// <summary>The body of <see cref="ServiceStatus.KeyReused"/> if the first command's reply is no longer kept, from feature level 0.9.</summary>
    public static ReadOnlySpan<byte> Evicted => "evicted"u8;

    public string Text => Encoding.UTF8.GetString(Body.Span);

    /// <summary>See <see cref="ServiceCommand.TooLate"/>.</summary>
    public bool IsTooLate => Status == ServiceStatus.Ok && Body.Span.SequenceEqual(ServiceCommand.TooLate);

    /// <summary>
    /// Parses a reply, or returns null if it came from the store instead. That happens if the caller lacked permission, or if the leader runs a release without
    /// services.
    /// </summary>
    public static ServiceReply? TryRead(ReadOnlyMemory<byte> bytes) =>
        bytes.Span is [Mark, <= (byte)ServiceStatus.KeyReused and var status, ..] ? new ServiceReply((ServiceStatus)status, bytes[HeaderSize..]) : null;

    /// <inheritdoc cref="TryRead"/>
    public static ServiceStatus? StatusIn(ReadOnlySpan<byte> bytes) => bytes is [Mark, var status, ..] ? (ServiceStatus)status : null;

    public static void Write(IBufferWriter<byte> output, ServiceStatus status, ReadOnlySpan<byte> body)
    {
        output.Write([Mark, (byte)status]);
        output.Write(body);
    }
}
