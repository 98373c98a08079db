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

    /// <summary>The content of each segment but the last, which may have less.</summary>
    public const int SegmentBytes = 64 << 10;

    /// <summary>Follow the content of each segment.</summary>
    public const int TagBytes = 16;

    private const int KeyIdAt = 8, SaltAt = KeyIdAt + ArchiveKey.IdBytes, ChecksumAt = SaltAt + 32;

    private readonly AesGcm _aes;
    private readonly byte[] _nonce = new byte[12];
    private ulong _segments;

    /// <param name="key">The one that the header names.</param>
    /// <param name="header">Of the file.</param>
    /// <param name="name">Of the file, with its folder.</param>
    public FileCipher(ArchiveKey key, ReadOnlySpan<byte> header, string name) => _aes = new AesGcm(key.Derive(header[SaltAt..ChecksumAt], name), TagBytes);

    public static ReadOnlySpan<byte> Magic => "ENGAENC1"u8;

    /// <summary>Each header has a new salt, so no two files share a key, even if two leaders write the same name.</summary>
    public static void WriteHeader(ArchiveKey key, Span<byte> header)
    {
        Magic.CopyTo(header);
        Convert.FromHexString(key.Id).CopyTo(header[KeyIdAt..]);
        RandomNumberGenerator.Fill(header[SaltAt..ChecksumAt]);
        BinaryPrimitives.WriteUInt32LittleEndian(header[ChecksumAt..], Crc32C.Compute(header[..ChecksumAt]));
    }

    /// <returns>Null: the header is damaged. Its checksum only tells that from a missing key.</returns>
    public static string? KeyIdIn(ReadOnlySpan<byte> header) =>
        header.Length == HeaderBytes && Crc32C.Compute(header[..ChecksumAt]) == BinaryPrimitives.ReadUInt32LittleEndian(header[ChecksumAt..])
            ? Convert.ToHexStringLower(header[KeyIdAt..SaltAt])
            : null;

    /// <summary>Encrypts the content of the next segment in place, and fills in its tag.</summary>
    public void Encrypt(Span<byte> segment, bool isLast) => _aes.Encrypt(NextNonce(isLast), segment[..^TagBytes], segment[..^TagBytes], segment[^TagBytes..]);

    /// <summary>Decrypts the content of the next segment in place.</summary>
    /// <returns>False: it is not what was written at this place of a file of this name.</returns>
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
