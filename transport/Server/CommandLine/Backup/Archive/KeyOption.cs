using System.CommandLine;
using System.CommandLine.Parsing;
using DEngine.Archive;
using DEngine.Server.CommandLine.Certificates;

namespace DEngine.Server.CommandLine.Archive;

/// <summary>
/// <c>--key FILE</c> in a command that has <c>--from</c>. A command that also talks to a cluster takes the private key of <c>--cert</c> by the same name, so
/// there the option may come twice, and the files' content tells which is which.
/// </summary>
internal static class KeyOption
{
    private const string Name = "--key";
    private const string OfArchive = "The key file of an encrypted archive, as backup.encryption_key_path names it";

    /// <summary>For a command that talks to no cluster.</summary>
    public static Option<string?> Make() => new(Name) { Description = OfArchive, HelpName = "FILE" };

    /// <summary>Whether a command reads archives.</summary>
    public static bool IsShared(Command command) => command.Options.Any(static option => option.Name == "--from");

    /// <summary>For a command that does both.</summary>
    public static Option<string[]> MakeShared(Option ofTls) =>
        new(Name) { Description = $"With --from: the key file of an encrypted archive. Given once more, or without --from: {Lower(ofTls.Description!)}", HelpName = "FILE" };

    /// <summary>Divides the files that the option names.</summary>
    /// <returns><c>IsTooMany</c>: there are two for one purpose.</returns>
    public static (string? OfArchive, string? OfTls, bool IsTooMany) Read(CommandResult command, Terminal terminal)
    {
        List<string> files = [.. command.GetResult(Name)?.Tokens.Select(static token => token.Value) ?? []];
        if (!IsShared(command.Command) || command.GetResult("--from") is null) return (null, files.FirstOrDefault(), files.Count > 1);
        string? ofTls = TlsArguments.HasCertificate(command, terminal) ? files.Find(static file => !ArchiveKey.IsIn(file) && !KeyFile.IsAt(file)) : null;
        if (ofTls is not null) files.Remove(ofTls);
        return (files.FirstOrDefault(), ofTls, files.Count > 1);
    }

    private static string Lower(string text) => char.ToLowerInvariant(text[0]) + text[1..];
}
