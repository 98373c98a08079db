using System.CommandLine;

namespace DEngine.Server.CommandLine.Archive;

/// <summary>The <c>--archive-key FILE</c> option of a command that has <c>--from</c>.</summary>
internal static class KeyOption
{
    private const string Name = "--archive-key";

    public static Option<string?> Make() =>
        new(Name) { Description = "With --from: the key file of an encrypted archive, as set in backup.encryption_key_path", HelpName = "FILE" };

    /// <summary>Adds the option to a command that connects to a cluster, if the command also reads archives.</summary>
    public static void AddTo(Command command)
    {
        if (command.Options.FirstOrDefault(static option => option.Name == "--from") is not { } from) return;
        Option<string?> key = Make();
        command.Options.Insert(command.Options.IndexOf(from) + 1, key);
        command.Options.Insert(command.Options.IndexOf(from) + 2, UnencryptedOption.Make());
        command.Validators.Add(result =>
        {
            if (result.GetResult(key) is not null && result.GetResult(from) is null) result.AddError($"{Name} applies only to an archive: add --from ARCHIVE");
        });
    }

    /// <summary>Returns the path of the key file, or null if none is specified.</summary>
    public static string? Read(ParseResult parsed) => parsed.GetValue<string?>(Name);
}
