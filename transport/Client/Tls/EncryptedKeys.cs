using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Text;

namespace DEngine.Tls;

/// <summary>Decrypts the two forms of password-protected keys in PEM. The methods return null if the password is wrong or the key cannot be used.</summary>
internal static class EncryptedKeys
{
    /// <summary>Decrypts an "ENCRYPTED PRIVATE KEY" block.</summary>
    /// <returns>The key as PKCS #8.</returns>
    public static byte[]? DecryptPkcs8(byte[] data, string password)
    {
        using var rsa = RSA.Create();
        using var ecdsa = ECDsa.Create();
        return Decrypt(rsa) ?? Decrypt(ecdsa);

        byte[]? Decrypt(AsymmetricAlgorithm key)
        {
            try
            {
                key.ImportEncryptedPkcs8PrivateKey(password, data, out _);
                return key.ExportPkcs8PrivateKey();
            }
            catch (CryptographicException)
            {
                return null;
            }
        }
    }

    /// <summary>Decrypts the older form with a "DEK-Info" header (RFC 1421), which OpenSSL 1.1 writes by default, and which .NET cannot read.</summary>
    /// <param name="data">The block's body.</param>
    /// <param name="header">The header's value: the cipher, a comma, and the initialization vector in hexadecimal.</param>
    /// <param name="password">The key's password.</param>
    /// <returns>The body that the block would have without a password.</returns>
    public static byte[]? DecryptTraditional(byte[] data, string header, string password)
    {
        string[] parts = header.Split(',');
        int keyBytes = parts[0] switch { "AES-128-CBC" => 16, "AES-192-CBC" or "DES-EDE3-CBC" => 24, "AES-256-CBC" => 32, _ => 0 };
        if (keyBytes == 0) return null;
        try
        {
#pragma warning disable CA5350, CA5351 // The format prescribes these algorithms, and nothing is encrypted with them here.
            using SymmetricAlgorithm cipher = parts[0] == "DES-EDE3-CBC" ? TripleDES.Create() : Aes.Create();
            byte[] vector = Convert.FromHexString(parts[1]);

            // OpenSSL's EVP_BytesToKey with one round. The vector's first 8 bytes are the salt.
            byte[] salted = [.. Encoding.UTF8.GetBytes(password), .. vector.AsSpan(0, 8)];
            byte[] first = MD5.HashData(salted);
            byte[] material = [.. first, .. MD5.HashData([.. first, .. salted])];
#pragma warning restore CA5350, CA5351
            cipher.Key = material[..keyBytes];
            byte[] plain = cipher.DecryptCbc(data, vector);

            // One wrong password in 256 yields a valid padding.
            return AsnDecoder.TryReadEncodedValue(plain, AsnEncodingRules.BER, out _, out _, out _, out int length) && length == plain.Length ? plain : null;
        }
        catch (Exception error) when (error is CryptographicException or ArgumentException or FormatException)
        {
            return null;
        }
    }
}
