using System.CommandLine;
using System.CommandLine.Parsing;
using DEngine.Archive;
using DEngine.Server.CommandLine.Certificates;

namespace DEngine.Server.CommandLine.Archive;

/// <summary>
/// The <c>--archive-key FILE</c> option of a command that has <c>--from</c>. Its older name, <c>--key</c>, is also the option for the private key of
/// <c>--cert</c>. In a command that also connects to a cluster, <c>--key</c> may therefore appear twice, and the files are distinguished by their content.
/// </summary>
internal static class KeyOption
{
    private const string Name = "--archive-key", TlsName = "--key";
    private const string OfArchive = "With --from: the key file of an encrypted archive, as set in backup.encryption_key_path";

    /// <summary>Creates the option for a command that does not connect to a cluster.</summary>
    public static Option<string?> Make() => new(Name, TlsName) { Description = OfArchive, HelpName = "FILE" };

    /// <summary>Adds <c>--key</c> to a command that connects to a cluster, and <c>--archive-key</c> if the command also reads archives.</summary>
    public static void AddTo(Command command, Option ofTls, Terminal terminal)
    {
        if (command.Options.FirstOrDefault(static option => option.Name == "--from") is not { } from)
        {
            command.Add(ofTls);
            return;
        }

        Option<string?> ofArchive = new(Name) { Description = OfArchive, HelpName = "FILE" };
        command.Options.Insert(command.Options.IndexOf(from) + 1, ofArchive);
        command.Options.Insert(command.Options.IndexOf(from) + 2, UnencryptedOption.Make());
        command.Add(new Option<string[]>(TlsName) { Description = ofTls.Description, HelpName = ofTls.HelpName });
        command.Validators.Add(result =>
        {
            if (result.GetResult(ofArchive) is not null && result.GetResult(from) is null)
                result.AddError($"{Name} applies only to an archive: add --from ARCHIVE");
            if (Read(result, terminal).IsTooMany)
                result.AddError($"specify at most one {Name} for --from (the file can contain several keys), and one {TlsName} for --cert");
        });
    }

    /// <summary>Determines which of the files that the two options name is the archive key, and which is the TLS key.</summary>
    /// <returns>The two files. <c>IsTooMany</c> is true if more than one file is given for the same purpose.</returns>
    public static (string? OfArchive, string? OfTls, bool IsTooMany) Read(CommandResult command, Terminal terminal)
    {
        List<string> files = FilesOf(command, TlsName);
        string? named = FilesOf(command, Name).FirstOrDefault();
        if (named is not null || FilesOf(command, "--from").Count == 0) return (named, files.FirstOrDefault(), files.Count > 1);
        string? ofTls = TlsArguments.HasCertificate(command, terminal)
            ? files.Find(static file => !ArchiveKey.ContainsKey(file) && !KeyFile.IsKeyFile(file))
            : null;
        if (ofTls is not null) files.Remove(ofTls);
        return (files.FirstOrDefault(), ofTls, files.Count > 1);
    }

    private static List<string> FilesOf(CommandResult command, string name) =>
    [
        .. command.Children.OfType<OptionResult>().Where(given => given.Option.Name == name)
            .SelectMany(static given => given.Tokens).Select(static token => token.Value),
    ];
}
