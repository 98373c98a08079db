using System.CommandLine;
using DEngine.Protocol.Messages;
using DEngine.Server.CommandLine.KeyValue;
using DEngine.Server.CommandLine.Shared;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal;

namespace DEngine.Server.CommandLine.Directories;

/// <summary>Implements <c>wal inspect DIR</c>, which prints a node's log in readable form. It changes nothing, and needs no running node.</summary>
internal sealed class WalCommand(Terminal terminal)
{
    private readonly Argument<string> _directory = new("DIR") { Description = "A node's data directory, such as db/1" };
    private readonly Option<long> _from = new("--from-index")
    {
        Description = "Omit entries with a lower index",
        HelpName = "INDEX",
        CustomParser = WholeNumber.From(long.MinValue),
    };

    private readonly Option<bool> _summary = new("--summary") { Description = "Print only a summary of the log, and whether it is corrupted" };

    public Command Build()
    {
        Command inspect = new("inspect", "Print every record of a node's log, and where the log ends; exit code 1 if it is corrupted")
        {
            _directory, _from, _summary,
        };
        inspect.SetAction(parsed => Inspect(parsed.GetValue(_directory)!, parsed.GetValue(_from), parsed.GetValue(_summary)));
        return new Command("wal", "Inspect the write-ahead log (WAL) in a data directory") { inspect };
    }

    private int Inspect(string directory, long from, bool onlySummary)
    {
        try
        {
            using var disk = new ReadOnlyDisk(directory);
            var text = new RecordText(terminal.Out, from);
            LogInspection found = LogInspection.Read(disk, onlySummary ? null : text.Write);
            terminal.Out.WriteLine(Summary(found));
            if (found.Damage.Length > 0) return terminal.Fail(ExitCode.No, found.Damage);
            return found.Repairable == 0
                ? ExitCode.Done
                : terminal.Fail(ExitCode.No,
                    $"The log is corrupted. Number of places that will be repaired at the next startup: {found.Repairable}. Check the disk.");
        }
        catch (FileNotFoundException nothing)
        {
            return terminal.Fail(ExitCode.UsageError, $"{directory}: {nothing.Message} A node's data directory is db_root_dir followed by the node ID, "
                + "such as db/1. A log that was written by the optional FASTER storage engine cannot be inspected.");
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            return terminal.Fail(ExitCode.UsageError, $"{directory}: {unreadable.Message}");
        }
    }

    private static string Summary(LogInspection found)
    {
        string entries = found.LastIndex < found.FirstIndex ? "no entries" : $"entries {found.FirstIndex} to {found.LastIndex}";
        string torn = found.TornBytes == 0 ? "" : $"; {found.TornBytes} bytes of a torn write follow, which were never acknowledged";
        string end = $"{(found.Damage.Length == 0 ? "ends at" : "read up to")} {found.End.Offset} of {found.End.File}";
        string recovering = found.Recovery switch
        {
            RecoveryReason.None => "",
            RecoveryReason.Superseded => "; this is an outdated copy of the data directory: the node does not count toward a quorum until it is replaced",
            _ => $"; recovering ({found.Recovery}): acknowledged entries may be missing",
        };
        return $"{entries}, {found.HardState}, {found.Records} records in {found.Segments.Count} segments; {end}{torn}{recovering}";
    }
}
