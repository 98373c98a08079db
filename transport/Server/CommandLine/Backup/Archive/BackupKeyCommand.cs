using System.CommandLine;
using DEngine.Archive;

namespace DEngine.Server.CommandLine.Archive;

/// <summary>The <c>backup key FILE</c> command, which generates a new key for the archive, in a new key file or after the file's existing keys.</summary>
internal sealed class BackupKeyCommand(Terminal terminal)
{
    private readonly Argument<string> _file = new("FILE") { Description = "The key file. If it exists, the new key is added to its existing keys" };

    public Command Build()
    {
        Command command = new("key", "Generate a new encryption key for the archive") { _file };
        command.SetAction(Run);
        return command;
    }

    private int Run(ParseResult parsed)
    {
        KeyFile keys;
        try
        {
            keys = KeyFile.Add(parsed.GetValue(_file)!);
        }
        catch (IOException failed)
        {
            return terminal.Fail(ExitCode.UsageError, $"no key was written: {failed.Message}");
        }

        terminal.Out.WriteLine(keys.Keys.Count == 1
            ? $"wrote the key {keys.Newest.Id} to {keys.Location}"
            : $"added the key {keys.Newest.Id} to {keys.Location}, which now has {keys.Keys.Count} keys. "
                + "The new key encrypts new files, and the older keys still decrypt existing files");
        terminal.Out.WriteLine("Store a copy of this file separately from the nodes and the archive: without it, nothing can be restored.");
        terminal.Out.WriteLine("Then copy this file to every node, set backup.encryption_key_path to it, and restart the nodes one at a time.");
        return ExitCode.Done;
    }
}
