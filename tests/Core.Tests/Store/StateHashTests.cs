using System.Buffers.Binary;
using DEngine.Core.StateMachine;

namespace DEngine.Core.Tests.StateMachine;

public sealed class StateHashTests
{
    /// <summary>For every length up to a few stripes, each flipped bit gives a distinct digest.</summary>
    [Fact]
    public void Every_bit_of_a_string_affects_the_digest()
    {
        for (int length = 0; length <= 100; length++)
        {
            byte[] bytes = [.. Enumerable.Range(0, length).Select(i => (byte)(i * 37))];
            var seen = new HashSet<ulong> { Of(bytes) };
            for (int bit = 0; bit < length * 8; bit++)
            {
                bytes[bit / 8] ^= (byte)(1 << (bit % 8));
                Assert.True(seen.Add(Of(bytes)), $"bit {bit} of {length} bytes");
                bytes[bit / 8] ^= (byte)(1 << (bit % 8));
            }
        }
    }

    [Fact]
    public void String_boundaries_affect_the_digest()
    {
        byte[] bytes = new byte[100];
        Assert.Equal(101, Enumerable.Range(0, 101).Select(length => Of(bytes.AsSpan(0, length))).Distinct().Count());
        for (int cut = 1; cut < 100; cut++) Assert.NotEqual(Of(bytes), Of(bytes.AsSpan(0, cut), bytes.AsSpan(cut)));
    }

    /// <summary>Digests are stored in snapshots and compared between machines, so changing these values changes the formats.</summary>
    [Fact]
    public void The_digest_of_given_bytes_is_the_same_everywhere()
    {
        byte[] bytes = [.. Enumerable.Range(0, 77).Select(i => (byte)i)];
        Assert.Equal(0x2d06800538d394c2UL, Of(default));
        Assert.Equal(
            [0xb075753a84ca0fbe, 0x4f36db8e4df378fd, 0x089b4cf3acbda816, 0x85a0580d0a930b9b],
            (ulong[])[Of(bytes.AsSpan(0, 5)), Of(bytes.AsSpan(0, 31)), Of(bytes), Of(bytes, bytes)]);
    }

    [Fact]
    public void A_number_hashes_like_its_eight_bytes()
    {
        var random = new Random(1);
        StateHash numbers = default, strings = default;
        byte[] bytes = new byte[sizeof(ulong)];
        for (int i = 0; i < 10_000; i++)
        {
            random.NextBytes(bytes);
            ulong number = BinaryPrimitives.ReadUInt64LittleEndian(bytes) >> (i % 64);
            BinaryPrimitives.WriteUInt64LittleEndian(bytes, number);
            numbers.Add(number);
            strings.Add(bytes);
            Assert.Equal(strings.Value(), numbers.Value());
        }
    }

    private static ulong Of(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second = default)
    {
        var hash = default(StateHash);
        hash.Add(first);
        if (!second.IsEmpty) hash.Add(second);
        return hash.Value();
    }
}
