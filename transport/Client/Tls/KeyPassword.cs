using System.Text;

namespace DEngine.Tls;

/// <summary>
/// The password of a private key or a PFX file. It is not a record, because a record would print the password. Messages name only its source.
/// </summary>
internal sealed class KeyPassword
{
    public const string Variable = "DENGINE_KEY_PASSWORD";

    private readonly string _source;

    private KeyPassword(string? text, string source) => (Text, _source) = (text, source);

    /// <summary>The password, or null if none is given.</summary>
    public string? Text { get; }

    /// <param name="file">A file whose first line is the password, as for openssl, or null to use the environment variable if it is set.</param>
    /// <param name="variable">The value of <see cref="Variable"/>.</param>
    public static KeyPassword Of(PemFile? file, string? variable)
    {
        if (file is null) return new KeyPassword(string.IsNullOrEmpty(variable) ? null : variable, Variable);
        using StreamReader lines = new(new MemoryStream(file.Bytes), Encoding.UTF8, detectEncodingFromByteOrderMarks: true);
        return new KeyPassword(lines.ReadLine() ?? "", file.Path);
    }

    /// <summary>Creates the error for a file that could not be opened.</summary>
    /// <param name="path">The path of that file.</param>
    /// <param name="otherCause">What else may be wrong with the file.</param>
    public TlsFileException CreateOpenError(string path, string otherCause) => new(path, Text is null
        ? $"{path} requires a password; set {Variable}, or use a password file (tls.server_private_key_password_path, --key-password-file, keyPasswordFile=)"
        : $"{path} cannot be opened with the password in {_source}: the password is wrong, or {otherCause}");
}
