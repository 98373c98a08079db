using DEngine.Protocol.Primitives;
using FsCheck.Xunit;

namespace DEngine.Core.Tests.Wire;

public sealed class Crc32CTests
{
    [Fact]
    public void The_checksum_matches_the_standard_test_vectors()
    {
        Assert.Equal(0xE3069283u, Crc32C.Compute("123456789"u8));
        Assert.Equal(0u, Crc32C.Compute([]));

        // RFC 3720 appendix B.4.
        Assert.Equal(0x8A9136AAu, Crc32C.Compute(new byte[32]));
        Assert.Equal(0x62A8AB43u, Crc32C.Compute([.. Enumerable.Repeat((byte)0xFF, 32)]));
        Assert.Equal(0x46DD794Eu, Crc32C.Compute([.. Enumerable.Range(0, 32).Select(i => (byte)i)]));
    }

    [Property]
    public void The_checksum_is_the_same_when_computed_in_pieces(byte[] first, byte[] second) =>
        Assert.Equal(Crc32C.Compute([.. first, .. second]), Crc32C.Compute(second, Crc32C.Compute(first)));

    [Property]
    public void The_checksum_matches_the_bitwise_definition(byte[] data, uint seed) =>
        Assert.Equal(BitByBit(data, seed), Crc32C.Compute(data, seed));

    private static uint BitByBit(byte[] data, uint seed)
    {
        uint crc = ~seed;
        foreach (byte next in data)
        {
            crc ^= next;
            for (int bit = 0; bit < 8; bit++) crc = (crc & 1) != 0 ? (crc >> 1) ^ 0x82F63B78 : crc >> 1;
        }

        return ~crc;
    }
}
