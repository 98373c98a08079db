using System.Text;

namespace DEngine.Store;

/// <summary>Tells a password that has been damaged on its way into a string. Its hash would be that of another password, and of many.</summary>
internal static class PasswordText
{
    /// <summary>What a person is told of a password that <see cref="IsMisread"/>.</summary>
    public const string Misread = "is not valid UTF-8, or contains the replacement character U+FFFD";

    /// <summary>A decoder has put U+FFFD in place of bytes, or an encoder will put it in place of half a surrogate pair.</summary>
    public static bool IsMisread(string password) => password.EnumerateRunes().Contains(Rune.ReplacementChar);

    /// <summary>False: it has half a surrogate pair.</summary>
    public static bool CanBeEncoded(string password) => Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(password)) == password;
}
