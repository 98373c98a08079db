using System.CommandLine;
using DEngine.Server.CommandLine.Shared;
using DEngine.Store;

namespace DEngine.Server.CommandLine.Access;

/// <summary>The <c>--user</c> option, which works as in etcdctl.</summary>
/// <param name="terminal">Provides the environment variables, and prompts for a password.</param>
/// <param name="prefix">The prefix of the environment variables PREFIX_USER and PREFIX_PASSWORD.</param>
/// <param name="description">The option's help text, which says what the user is for.</param>
internal sealed class CredentialArguments(Terminal terminal, string prefix = "DENGINE", string description = "Authenticate as this user")
{
    public Option<string> User { get; } = new("--user")
    {
        Description = $"{description}. Default: {prefix}_USER. If the password is omitted, it is read from {prefix}_PASSWORD or prompted for",
        HelpName = "NAME[:PASSWORD]",
    };

    public Option<string> PasswordFile { get; } = new("--password-file")
    {
        Description = $"A file whose first line is the password for --user. Default: {prefix}_PASSWORD_FILE",
        HelpName = "FILE",
    };

    private string HintUnderLock => Variable("LOCK_KEY") is null ? "" : ". 'dengine lock' passes the password to its command only with --keep-password";

    /// <summary>Removes this program's password from the environment of another process.</summary>
    public static void RemovePassword(IDictionary<string, string?> environment)
    {
        _ = environment.Remove("DENGINE_PASSWORD");
        _ = environment.Remove("DENGINE_PASSWORD_FILE");
        if (environment.TryGetValue("DENGINE_USER", out string? user)) environment["DENGINE_USER"] = user?.Split(':')[0];
    }

    /// <summary>Returns the credentials, or null if no user is specified.</summary>
    /// <exception cref="CommandFailedException">The name or the password is missing, or the password is not valid UTF-8.</exception>
    public UserCredentials? Read(ParseResult parsed)
    {
        string? file = parsed.GetValue(PasswordFile);
        if ((parsed.GetValue(User) ?? Variable("USER")) is not { } text)
            return file is null ? null : throw new CommandFailedException(ExitCode.UsageError, "--password-file: specify the user with --user");
        string[] parts = text.Split(':', 2);
        if (parts[0].Length == 0) throw new CommandFailedException(ExitCode.UsageError, "--user: the name is empty; specify NAME or NAME:PASSWORD");
        string? password = parts is [_, var given] ? given
            : FirstLineOf(file) ?? Variable("PASSWORD") ?? FirstLineOf(Variable("PASSWORD_FILE"))
                ?? terminal.AskSecret?.Invoke($"Password for {ScreenText.Quote(parts[0])}: ");
        if (password is not null && PasswordText.IsMisread(password))
            throw new CommandFailedException(ExitCode.UsageError, $"--user: the password {PasswordText.Misread}; provide it as UTF-8");
        return string.IsNullOrEmpty(password)
            ? throw new CommandFailedException(ExitCode.UsageError,
                $"--user: the password is missing; provide it as NAME:PASSWORD, or in {prefix}_PASSWORD{HintUnderLock}")
            : new UserCredentials(parts[0], password);
    }

    /// <summary>
    /// Reads the first line of a password file, in the encoding that its byte order mark declares. A line with zero bytes is rejected, because UTF-16 without a
    /// mark would be read that way as UTF-8.
    /// </summary>
    private static string? FirstLineOf(string? path)
    {
        try
        {
            return path is null ? null
                : File.ReadLines(path).FirstOrDefault() is { Length: > 0 } line && !line.Contains('\0', StringComparison.Ordinal) ? line
                : throw new CommandFailedException(ExitCode.UsageError, $"{path} has no password in its first line, or is not saved as UTF-8");
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new CommandFailedException(ExitCode.UsageError, $"the password file cannot be read: {error.Message}");
        }
    }

    private string? Variable(string name) => terminal.Variable($"{prefix}_{name}") is { Length: > 0 } value ? value : null;
}

/// <summary>A user name and a password, which are also the body of <c>/login</c>. It is not a record, because a record would print the password.</summary>
internal sealed class UserCredentials(string user, string password)
{
    public string User => user;

    public string Password => password;
}

internal sealed record LoginResponseBody(string Token);
