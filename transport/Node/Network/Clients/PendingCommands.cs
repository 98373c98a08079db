using DEngine.Core.EventLoop;
using DEngine.Network.Access;
using DEngine.Network.Requests;
using DEngine.Protocol.Client;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Network.Clients;

/// <summary>Tracks a native client's command from its arrival to its response, with the data that is needed to record it in the metrics.</summary>
internal sealed class PendingCommand(ClientConnection connection, bool isKept) : ICommandReceiver, IRequestSubject
{
    public ulong Id { get; set; }

    public RequestMethod Method { get; set; } = StoreMethods.Native.Other;

    public TimeSpan ArrivedAt { get; set; }

    public int Bytes { get; set; }

    /// <summary>The command, preceded by its session header. It is empty if the command was rejected without being read.</summary>
    public ReadOnlyMemory<byte> Payload { get; set; }

    public bool IsKept => isKept;

    public PendingCommand? NextSpare { get; set; }

    public Caller Caller => connection.Caller;

    public ReadOnlySpan<byte> Key => SessionEnvelope.TryRead(Payload.Span, out SessionEnvelope envelope) ? StoreMethods.KeyOf(envelope.Command) : default;

    void ICommandReceiver.OnCommandResult(ulong id, CommandStatus status, NodeId leader, ReadOnlySpan<byte> reply) =>
        connection.OnCommandResult(this, status, leader, reply);
}

/// <summary>Reuses the <see cref="PendingCommand"/>s of one connection without a lock, so that counting a put allocates nothing.</summary>
internal sealed class PendingCommands(ClientConnection connection)
{
    /// <summary>The maximum number of objects that are kept for reuse. There are many connections, and few have more commands in progress.</summary>
    private const int KeptMax = 512;

    private PendingCommand? _spares;
    private PendingCommand? _returned;
    private int _kept;

    /// <summary>Returns a reused or a new object. Only the reading task calls it.</summary>
    public PendingCommand Take()
    {
        if ((_spares ?? Interlocked.Exchange(ref _returned, null)) is { } spare)
        {
            _spares = spare.NextSpare;
            return spare;
        }

        bool isKept = _kept < KeptMax;
        if (isKept) _kept++;
        return new PendingCommand(connection, isKept);
    }

    /// <summary>Returns an object for reuse. Thread-safe.</summary>
    public void Return(PendingCommand command)
    {
        command.Payload = default;
        if (!command.IsKept) return;
        PendingCommand? first;
        do command.NextSpare = first = Volatile.Read(ref _returned);
        while (Interlocked.CompareExchange(ref _returned, command, first) != first);
    }
}
