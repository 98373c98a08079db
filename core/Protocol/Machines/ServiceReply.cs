using System.Buffers;
using System.Text;

namespace DEngine.Protocol.Services;

/// <summary>In sessions and on the wire: never renumber.</summary>
internal enum ServiceStatus : byte
{
    /// <summary>The body is the reply, as JSON.</summary>
    Ok = 0,

    /// <summary>The command has thrown, and changed nothing. The body is the name of the exception, and then ": " and its message if that is known.</summary>
    Failed = 1,

    /// <summary>The command is committed, but the replica has halted. It takes effect unless it is skipped. The body says so.</summary>
    Deferred = 2,

    /// <summary>The idempotency key was used for another command, which was applied. This one has not run.</summary>
    KeyReused = 3,
}

/// <summary>The answer to a <see cref="ServiceCommand"/>: <c>[20][u8 status][body]</c>. No reply of the store begins so.</summary>
internal readonly record struct ServiceReply(ServiceStatus Status, ReadOnlyMemory<byte> Body)
{
    public const int HeaderSize = 2;

    private const byte Mark = 0x20;

    public string Text => Encoding.UTF8.GetString(Body.Span);

    /// <summary>See <see cref="ServiceCommand.TooLate"/>.</summary>
    public bool IsTooLate => Status == ServiceStatus.Ok && Body.Span.SequenceEqual(ServiceCommand.TooLate);

    /// <summary>Null: the store has answered. Either the caller's rights were lacking, or the leader runs a release without services.</summary>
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
