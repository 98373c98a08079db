using System.CommandLine;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.Archive;

/// <summary>The options of a command that can take its state from a restore point in an archive.</summary>
internal sealed class ArchivePointOptions
{
    private readonly Option<DateTimeOffset?> _at = TimeOption.Make("With --from: use the state at this time");
    private readonly Option<string?> _history = MakeHistory();
    private readonly Option<long?> _revision = new("--revision")
    {
        Description = "With --from: use the state after this revision. Without --revision or --at, the latest state in the archive is used",
        HelpName = "N",
        CustomParser = WholeNumber.OptionalFrom(1L),
    };

    public Option<string?> From { get; } = MakeFrom();

    public static Option<string?> MakeFrom() =>
        new("--from") { Description = "The archive location, as set in backup.to: a directory, or s3://BUCKET/PREFIX", HelpName = "ARCHIVE" };

    public static Option<string?> MakeHistory(string description = "With --from: the lineage to use, if the restore point exists in more than one") =>
        new("--lineage") { Description = description, HelpName = "ID" };

    public void AddTo(Command command)
    {
        Option[] pointOptions = [_revision, _at, _history];
        foreach (Option option in pointOptions.Prepend(From)) command.Add(option);
        TimeOption.Exclude(command, _revision, _at);
        command.Validators.Add(result =>
        {
            if (result.GetResult(From) is null && Array.Find(pointOptions, option => result.GetResult(option) is not null) is { } given)
                result.AddError($"{given.Name} selects a restore point in an archive: add --from ARCHIVE");
        });
    }

    public RestorePoint PointOf(ParseResult parsed) =>
        new() { Revision = parsed.GetValue(_revision), At = parsed.GetValue(_at), History = parsed.GetValue(_history) };
}
