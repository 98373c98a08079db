using System.Text;

namespace DEngine.Store;

/// <summary>
/// Detects a password that was corrupted when it was converted to a string. Its hash would be that of a different password, and many inputs would share it.
/// </summary>
internal static class PasswordText
{
    /// <summary>The error text for a password for which <see cref="IsMisread"/> returns true.</summary>
    public const string Misread = "is not valid UTF-8, or contains the replacement character U+FFFD";

    /// <summary>Returns whether a decoder has replaced bytes with U+FFFD, or an encoder will replace an unpaired surrogate with it.</summary>
    public static bool IsMisread(string password) => password.EnumerateRunes().Contains(Rune.ReplacementChar);

    /// <summary>Returns false if the password has an unpaired surrogate.</summary>
    public static bool CanBeEncoded(string password) => Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(password)) == password;
}
