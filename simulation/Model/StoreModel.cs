using System.Collections.Immutable;
using System.Globalization;
using System.Text;

namespace DEngine.Simulation.Model;

/// <summary>A key with all that is known of it. Texts have one character for each byte, so their ordinal order is that of the bytes.</summary>
internal sealed record ModelRecord(string Key, string Value, long Created, long Modified, long Version)
{
    public override string ToString() =>
        $"{Key} = '{(Value.Length <= 40 ? Value : $"{Value[..20]}…{Value[^20..]}")}' (created {Created}, modified {Modified}, version {Version})";
}

/// <summary>What the key-value store must do, written from the layouts of its commands. It uses nothing of the engine.</summary>
internal sealed class StoreModel
{
    private const byte Put = 1, Delete = 2, Swap = 3, Append = 0xA0, Add = 0xA1;
    private const byte Ok = 1, Invalid = 2;

    public ImmutableSortedDictionary<string, ModelRecord> Records { get; private set; } =
        ImmutableSortedDictionary.Create<string, ModelRecord>(StringComparer.Ordinal);

    public static string Text(ReadOnlySpan<byte> bytes) => Encoding.Latin1.GetString(bytes);

    /// <returns>The reply.</returns>
    public byte[] Apply(long index, ReadOnlySpan<byte> command)
    {
        switch (command)
        {
            case [Put, .. var rest] when TrySplit(rest, 4, out string key, out string value):
                return Set(key, value, index);
            case [Delete, _, ..]:
                int before = Records.Count;
                Records = Records.Remove(Text(command[1..]));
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
        ModelRecord? old = Records.GetValueOrDefault(key);
        Records = Records.SetItem(key, new ModelRecord(key, value, old?.Created ?? index, index, (old?.Version ?? 0) + 1));
        return Reply(Ok, true, index);
    }

    private static byte[] Reply(byte status, bool succeeded, long index) => [status, succeeded ? (byte)1 : (byte)0, .. BitConverter.GetBytes(index)];

    /// <summary>The length of the key comes first.</summary>
    private static bool TrySplit(ReadOnlySpan<byte> bytes, int keyOffset, out string key, out string rest)
    {
        int length = bytes.Length < keyOffset ? 0 : BitConverter.ToInt32(bytes);
        bool fits = length > 0 && length <= bytes.Length - keyOffset;
        (key, rest) = fits ? (Text(bytes.Slice(keyOffset, length)), Text(bytes[(keyOffset + length)..])) : ("", "");
        return fits;
    }
}
