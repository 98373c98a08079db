using System.Buffers.Binary;
using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;

namespace DEngine.Core.Tests.Client;

/// <summary>A fake port that records the router's calls. The test supplies all responses.</summary>
internal sealed class ScriptedNodes : IClientPort
{
    public List<(long Connection, int Endpoint)> Dialled { get; } = [];

    public List<long> HungUp { get; } = [];

    public List<(long Connection, ulong Attempt, EntryKind Kind)> Sent { get; } = [];

    public List<(long Connection, ulong Read)> SentReads { get; } = [];

    public List<(ulong Id, OperationOutcome Outcome)> Completed { get; } = [];

    public List<(ulong Id, ReadStatus Status)> Failed { get; } = [];

    public bool IsFull { get; set; }

    public void Dial(long connection, int endpoint) => Dialled.Add((connection, endpoint));

    public void HangUp(long connection) => HungUp.Add(connection);

    public bool TrySend(long connection, ulong attempt, EntryKind kind, ReadOnlyMemory<byte> payload)
    {
        if (!IsFull) Sent.Add((connection, attempt, kind));
        return !IsFull;
    }

    public bool TrySendRead(long connection, ulong read)
    {
        if (!IsFull) SentReads.Add((connection, read));
        return !IsFull;
    }

    public void Complete(ulong operation, OperationOutcome outcome, ReadOnlySpan<byte> reply) => Completed.Add((operation, outcome));

    public void FailRead(ulong read, ReadStatus status) => Failed.Add((read, status));

    public static byte[] SessionReply(ulong id)
    {
        var reply = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(reply, id);
        return reply;
    }
}
