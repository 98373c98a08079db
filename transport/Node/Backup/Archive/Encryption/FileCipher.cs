using System.Buffers.Binary;
using System.Security.Cryptography;
using DEngine.Protocol.Primitives;

namespace DEngine.Archive;

/// <summary>
/// Encrypts or decrypts the segments of one file, in order. This is STREAM (Hoang, Reyhanitabar, Rogaway and Vizár, CRYPTO 2015) with AES-256-GCM: a nonce is
/// the segment's number and whether it is the last, so no segment can be moved, dropped or added. See docs/internals/archive.md.
/// </summary>
internal sealed class FileCipher : IDisposable
{
    public const int HeaderBytes = ChecksumAt + sizeof(uint);

    /// <summary>The number of content bytes in each segment. The last segment may have fewer.</summary>
    public const int SegmentBytes = 64 << 10;

    /// <summary>The size of the authentication tag that follows each segment's content.</summary>
    public const int TagBytes = 16;

    private const int KeyIdAt = 8, SaltAt = KeyIdAt + ArchiveKey.IdBytes, ChecksumAt = SaltAt + 32;

    private readonly AesGcm _aes;
    private readonly byte[] _nonce = new byte[12];
    private ulong _segments;

    /// <param name="key">The key that the header names.</param>
    /// <param name="header">The file's header.</param>
    /// <param name="name">The file's name, including its folder.</param>
    public FileCipher(ArchiveKey key, ReadOnlySpan<byte> header, string name) => _aes = new AesGcm(key.Derive(header[SaltAt..ChecksumAt], name), TagBytes);

    public static ReadOnlySpan<byte> Magic => "ENGAENC1"u8;

    /// <summary>Writes a file header with a new random salt, so that no two files share a key, even if two leaders write the same name.</summary>
    public static void WriteHeader(ArchiveKey key, Span<byte> header)
    {
        Magic.CopyTo(header);
        Convert.FromHexString(key.Id).CopyTo(header[KeyIdAt..]);
        RandomNumberGenerator.Fill(header[SaltAt..ChecksumAt]);
        BinaryPrimitives.WriteUInt32LittleEndian(header[ChecksumAt..], Crc32C.Compute(header[..ChecksumAt]));
    }

    /// <returns>The key ID, or null if the header is corrupted. The header's checksum serves only to distinguish corruption from a missing key.</returns>
    public static string? KeyIdIn(ReadOnlySpan<byte> header) =>
        header.Length == HeaderBytes && Crc32C.Compute(header[..ChecksumAt]) == BinaryPrimitives.ReadUInt32LittleEndian(header[ChecksumAt..])
            ? Convert.ToHexStringLower(header[KeyIdAt..SaltAt])
            : null;

    /// <summary>Encrypts the content of the next segment in place, and fills in its tag.</summary>
    public void Encrypt(Span<byte> segment, bool isLast) => _aes.Encrypt(NextNonce(isLast), segment[..^TagBytes], segment[..^TagBytes], segment[^TagBytes..]);

    /// <summary>Decrypts the content of the next segment in place.</summary>
    /// <returns>False if the segment is not the one that was written at this position in a file with this name.</returns>
    public bool TryDecrypt(Span<byte> segment, bool isLast)
    {
        if (segment.Length < TagBytes) return false;
        try
        {
            _aes.Decrypt(NextNonce(isLast), segment[..^TagBytes], segment[^TagBytes..], segment[..^TagBytes]);
            return true;
        }
        catch (AuthenticationTagMismatchException)
        {
            return false;
        }
    }

    public void Dispose() => _aes.Dispose();

    private byte[] NextNonce(bool isLast)
    {
        BinaryPrimitives.WriteUInt64BigEndian(_nonce.AsSpan(3), _segments++);
        _nonce[^1] = isLast ? (byte)1 : (byte)0;
        return _nonce;
    }
}
