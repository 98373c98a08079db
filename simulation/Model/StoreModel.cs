using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Quotas;

namespace DEngine.Simulation.Model;

/// <summary>Models the key-value store, based only on the layouts of its commands. It shares no logic with the engine.</summary>
internal sealed partial class StoreModel
{
    private const byte Put = 1, Delete = 2, Swap = 3, LastOfStore = 9, Append = 0xA0, Add = 0xA1;
    private const byte Ok = 1, Invalid = 2, QuotaExceeded = 3;

    public ModelState State { get; private set; } = new();

    public AccessModel Access { get; } = new();

    public ImmutableSortedDictionary<string, ModelRecord> Records => State.Records;

    public static string Text(ReadOnlySpan<byte> bytes) => Encoding.Latin1.GetString(bytes);

    /// <returns>The reply.</returns>
    public byte[] Apply(long index, ReadOnlySpan<byte> command)
    {
        if (State.Index != index) State = State with { Index = index, Events = [] };
        if (State.HasHistory && Access.Apply(State, ref command) is { } response) return response;
        if (_level >= FeatureLevel.Fifth && QuotaCommand.TryRead(command) is { } change) return Apply(change);
        if (State.HasHistory && command is [(>= Put and <= LastOfStore) or Append or Add, ..]) CountTime();
        byte[] reply = State.HasHistory && StoreCommand.TryRead(command) is { } read ? Apply(read) : ApplySimple(index, command);
        if (!State.Leases.IsEmpty) EndUnusedLeases();
        return reply;
    }

    private byte[] ApplySimple(long index, ReadOnlySpan<byte> command)
    {
        switch (command)
        {
            case [Put, .. var rest] when TrySplit(rest, 4, out string key, out string value):
                return Set(key, value, index);
            case [Delete, _, ..]:
                int before = Records.Count;
                State = State.Delete([Text(command[1..])]);
                return Reply(Ok, Records.Count < before, index);
            case [Swap, .. var rest] when TrySplit(rest, 8, out string key, out string both) && BitConverter.ToUInt32(rest[4..]) <= both.Length + 1:
                int length = BitConverter.ToInt32(rest[4..]) - 1;
                string? expected = length < 0 ? null : both[..length];
                return ValueOf(key) == expected ? Set(key, both[Math.Max(0, length)..], index) : Reply(Ok, false, index);
            case [Append, Put, .. var rest] when TrySplit(rest, 4, out string key, out string text):
                return Set(key, ValueOf(key) + text, index);
            case [Add, Put, .. var rest] when TrySplit(rest, 4, out string key, out _):
                long count = long.TryParse(ValueOf(key), CultureInfo.InvariantCulture, out long old) ? old + 1 : 1;
                return [.. Set(key, count.ToString(CultureInfo.InvariantCulture), index), .. BitConverter.GetBytes(count)];
            default:
                return Reply(Invalid, false, index);
        }
    }

    private string? ValueOf(string key) => Records.GetValueOrDefault(key)?.Value;

    private byte[] Set(string key, string value, long index)
    {
        ModelState changed = State.Put(key, value, lease: 0);
        if (changed.ExceedsQuota) return Reply(QuotaExceeded, false, index);
        State = changed;
        return Reply(Ok, true, index);
    }

    private static byte[] Reply(byte status, bool succeeded, long index) => [status, succeeded ? (byte)1 : (byte)0, .. BitConverter.GetBytes(index)];

    /// <summary>Splits a command into its key and the remaining bytes. The command starts with the length of the key.</summary>
    private static bool TrySplit(ReadOnlySpan<byte> bytes, int keyOffset, out string key, out string rest)
    {
        int length = bytes.Length < keyOffset ? 0 : BitConverter.ToInt32(bytes);
        bool fits = length > 0 && length <= bytes.Length - keyOffset;
        (key, rest) = fits ? (Text(bytes.Slice(keyOffset, length)), Text(bytes[(keyOffset + length)..])) : ("", "");
        return fits;
    }
}
