using System.Buffers;
using System.Buffers.Text;
using System.Text;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Durable;

namespace DEngine.Core.StateMachine.Locks;

/// <summary>
/// The <see cref="DatabaseCommand"/> that carries a holder's transactions. Its JSON starts with the <see cref="LockRequest"/> in Base64, so that the lock can
/// decide without the database's code: <c>["request",transaction,...]</c>.
/// </summary>
internal static class CommitCommand
{
    /// <summary>The most bytes that a command needs in addition to its transactions and the commas between them.</summary>
    public const int OverheadBytes = 128;

    public const string Name = "$commit";

    /// <summary>The name of a command whose transactions only read and delete rows, so that it is accepted when disk space is low.</summary>
    public const string ShrinkingName = "$commit-delete";

    /// <summary>
    /// Returns the start of the reply to a command that the lock has kept from the database. The <see cref="WriteLock.Turn"/> and a space follow.
    /// </summary>
    public static ReadOnlySpan<byte> BusyReply => "!B "u8;

    /// <param name="request">A request for which <see cref="LockRequest.IsCommit"/> is true.</param>
    /// <param name="shrinks">Whether to use the <see cref="ShrinkingName"/>.</param>
    /// <param name="transactions">The JSON of each transaction.</param>
    public static byte[] Write(LockRequest request, bool shrinks, IEnumerable<ReadOnlyMemory<byte>> transactions)
    {
        var json = new ArrayBufferWriter<byte>();
        Encoding.ASCII.GetBytes($"[\"{Convert.ToBase64String(Fields.Write([], request.Write))}\"", json);
        foreach (ReadOnlyMemory<byte> transaction in transactions)
        {
            json.Write(","u8);
            json.Write(transaction.Span);
        }

        json.Write("]"u8);
        return DatabaseCommand.Write(shrinks ? ShrinkingName : Name, json.WrittenSpan);
    }

    /// <summary>Returns the request in a database's command, or null if the command is not a commit.</summary>
    public static LockRequest? FindRequest(ReadOnlySpan<byte> command)
    {
        if (!command.StartsWith("$commit [\""u8) && !command.StartsWith("$commit-delete [\""u8)) return null;
        ReadOnlySpan<byte> rest = command[(command.IndexOf((byte)'"') + 1)..];
        Span<byte> bytes = stackalloc byte[OverheadBytes];
        if (Base64.DecodeFromUtf8(rest[..Math.Max(rest.IndexOf((byte)'"'), 0)], bytes, out _, out int length) != OperationStatus.Done) return null;
        try
        {
            return Fields.Read(bytes[..length], LockRequest.Read) is { IsCommit: true } request ? request : null;
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }
}
