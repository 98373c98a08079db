using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;

namespace DEngine;

/// <summary>Encodes commands, and checks the sizes of keys and values before anything is sent.</summary>
internal sealed class KeyValueRequests(int keyBytesMax, int valueBytesMax, int operationsMax = StoreLimits.OperationsMax)
{
    /// <summary>The maximum number of entries in one scan.</summary>
    public const int ScanEntriesMax = StoreLimits.PageEntriesMax;

    /// <summary>The maximum size, in bytes, of the keys and values in one scan. The first entry is returned even if it is larger.</summary>
    public const int ScanBytesMax = StoreLimits.PageBytesMax;

    public TxnRules Rules { get; } = new(keyBytesMax, valueBytesMax, operationsMax);

    public CommandBuffer Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        CheckKey(key);
        CheckValue(value);
        return Encode(KeyValueCommand.Put(key, value));
    }

    public CommandBuffer Delete(ReadOnlySpan<byte> key)
    {
        CheckKey(key);
        return Encode(KeyValueCommand.Delete(key));
    }

    public CommandBuffer CompareAndSwap(ReadOnlySpan<byte> key, ReadOnlyMemory<byte>? expected, ReadOnlySpan<byte> value)
    {
        CheckKey(key);
        CheckValue(value);
        if (expected is not { } bytes) return Encode(KeyValueCommand.PutIfAbsent(key, value));
        CheckValue(bytes.Span);
        return Encode(KeyValueCommand.CompareAndSwap(key, bytes.Span, value));
    }

    public void CheckKey(ReadOnlySpan<byte> key)
    {
        if (Rules.ValidateKey(key.Length) is { } error) throw error.ToException();
    }

    public void CheckScan(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> after, int limit)
    {
        if (limit is < 1 or > ScanEntriesMax) throw new InvalidRequestException($"The scan limit must be 1 to {ScanEntriesMax}, not {limit}.");
        if (Math.Max(prefix.Length, after.Length) > keyBytesMax)
            throw new InvalidRequestException(
                $"The scan's prefix or start key is too long: a key can have at most {keyBytesMax} bytes (raft.limits.max_key_bytes).", ErrorCodes.TooLarge);
    }

    private void CheckValue(ReadOnlySpan<byte> value)
    {
        if (Rules.ValidateValue(value.Length) is { } error) throw error.ToException();
    }

    private static CommandBuffer Encode(in KeyValueCommand command)
    {
        var buffer = new CommandBuffer(command.Size);
        command.Write(buffer.Span);
        return buffer;
    }
}
