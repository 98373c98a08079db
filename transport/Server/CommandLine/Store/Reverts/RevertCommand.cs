using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text.Json;
using DEngine.Server.CommandLine.Archive;
using DEngine.Server.CommandLine.Cluster;
using DEngine.Server.CommandLine.Import;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.Reverts;

/// <summary>Implements <c>revert</c>, which lists the changes that return a prefix to an earlier state, asks for confirmation, and applies them.</summary>
internal sealed class RevertCommand(Terminal terminal)
{
    private const string Description = """
        Roll back the keys with a prefix to an earlier state, while the cluster is running
        The old values come from the history, or from an archive (--from). The command lists the changes, and asks for confirmation.
        It skips keys that have a lease now or had one in the earlier state, and keys that change after they were listed (exit code 1).
        Finally, it reads the keys again, and lists those that another writer has changed again (exit code 1).
        """;

    private const string NothingChanged = "Nothing was changed.";

    private readonly ClientOptions _options = new(terminal, oneNode: false);
    private readonly Option<string?> _prefix = new("--prefix") { Description = "Revert the keys that begin with this prefix", HelpName = "PREFIX" };
    private readonly Option<bool> _all = new("--all") { Description = "Revert every key in the store, instead of using --prefix" };
    private readonly Option<long?> _revision = new("--revision")
    {
        Description = "Revert to this revision",
        HelpName = "N",
        CustomParser = WholeNumber.OptionalFrom(1L),
    };

    private readonly Option<DateTimeOffset?> _at = TimeOption.Make("Revert to this time");
    private readonly Option<string?> _from = ArchivePointOptions.MakeFrom();
    private readonly Option<string?> _history = ArchivePointOptions.MakeHistory();
    private readonly Option<bool> _dryRun = new("--dry-run") { Description = "Only list what would change" };
    private readonly Option<bool> _yes = new("--yes") { Description = "Do not ask for confirmation" };
    private readonly Option<TimeSpan?> _settle = new("--settle")
    {
        Description = "How long to wait before reading the keys again. Default: 1s, or 10s for Kubernetes keys",
        HelpName = "SECONDS",
        CustomParser = ParsePause,
    };

    public Command Build()
    {
        Command command = new("revert", Description) { _prefix, _all, _revision, _at, _from, _history, _dryRun, _yes, _settle };
        _options.AddTo(command);
        TimeOption.Exclude(command, _revision, _at);
        command.Validators.Add(Validate);
        command.SetAction(RunAsync);
        return command;
    }

    private static TimeSpan? ParsePause(ArgumentResult result)
    {
        if (Duration.Seconds(result.Tokens[0].Value) is >= 0 and <= 3600 and var seconds) return TimeSpan.FromSeconds(seconds);
        result.AddError("--settle must be a duration from 0 to 1h, such as 30s");
        return null;
    }

    private static int ExitCodeOf(Exception error) => error switch
    {
        CommandFailedException failed => failed.ExitCode,
        RevisionCompactedException or TimeUnavailableException => ExitCode.No,
        InvalidRequestException { Code: ErrorCodes.UpgradeRequired } => ExitCode.No,
        InvalidRequestException or UnauthenticatedException or PermissionDeniedException => ExitCode.UsageError,
        _ => ExitCode.Unreachable,
    };

    private static string ReasonOf(Exception error) => error switch
    {
        OperationCanceledException => "interrupted.",
        RevisionCompactedException compacted =>
            $"that state has been compacted: the history begins at revision {compacted.CompactRevision}. "
                + "If the cluster has an archive (backup.to), add --from ARCHIVE.",
        TimeUnavailableException { Later: not null } => $"{error.Message} An archive (--from ARCHIVE) records the time of every change.",
        _ => $"{error.Message.TrimEnd('.')}.",
    };

    private void Validate(CommandResult result)
    {
        if (result.GetValue(_all) == result.GetResult(_prefix) is not null)
            result.AddError("revert: specify either --prefix PREFIX or --all");

        // In a script, an empty prefix is most likely an unset variable.
        if (result.GetResult(_prefix) is { Tokens: [{ Value: "" }] })
            result.AddError("revert: an empty prefix would revert every key; to do that, use --all");
        if (result.GetResult(_revision) is null && result.GetResult(_at) is null)
            result.AddError("revert: specify --revision N or --at TIME; 'dengine watch PREFIX --prefix --at 10m --show-time' shows recent changes");
        if (result.GetResult(_history) is not null && result.GetResult(_from) is null)
            result.AddError("revert: --lineage requires --from");
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        RevertReport? report = null;
        try
        {
            bool asks = !parsed.GetValue(_yes) && !parsed.GetValue(_dryRun);
            if (asks && (terminal.AskSecret is null || _options.IsJson(parsed)))
            {
                throw new CommandFailedException(ExitCode.UsageError, "revert can ask for confirmation only in a terminal, and not with --json: "
                    + "add --yes, or --dry-run to see what would change");
            }

            DEngineClient client = _options.Connect(parsed, hasLimits: false);
            await using (client.ConfigureAwait(false))
            {
                using RevertPlan plan = await PlanAsync(client, parsed, cancellationToken).ConfigureAwait(false);
                report = ReportOf(parsed, plan);
                report.ShowPlan(cancellationToken);
                bool hasKubernetesKeys = RevertCheck.HasKubernetesKeys(plan);
                if (hasKubernetesKeys)
                    terminal.Warn(RevertCheck.KubernetesWarning);
                if (parsed.GetValue(_dryRun))
                    return ExitCode.Done;
                if (asks && plan.Count > 0 && !await AskAsync(plan, cancellationToken).ConfigureAwait(false))
                    return terminal.Fail(ExitCode.No, $"the revert was canceled, because you did not type yes. {NothingChanged}");
                RevertResult result = await ApplyAsync(plan, report, cancellationToken).ConfigureAwait(false);
                TimeSpan pause = parsed.GetValue(_settle) ?? RevertCheck.DefaultPause(hasKubernetesKeys);
                return report.ShowResult(result, await RevertCheck.FindUndoneAsync(plan, pause, cancellationToken).ConfigureAwait(false));
            }
        }
        catch (Exception e) when (e is DEngineException or CommandFailedException or IOException or UnauthorizedAccessException or OperationCanceledException)
        {
            bool isInterrupted = cancellationToken.IsCancellationRequested;

            // A rejection's "Nothing was done" refers to only one transaction, and earlier ones may have been written.
            string reason = ReasonOf(isInterrupted ? new OperationCanceledException() : e)
                .Replace("Nothing was done: ", "", StringComparison.Ordinal)
                .Replace("Nothing was done. ", "", StringComparison.Ordinal);
            string message = $"{reason} {report?.ProgressMessage ?? NothingChanged}";
            string code = isInterrupted ? "interrupted" : (e as DEngineException)?.Code ?? "failed";
            if (_options.IsJson(parsed))
                terminal.Out.WriteLine(JsonSerializer.Serialize(new ErrorResponseBody(code, message, null), ApiJson.Default.ErrorResponseBody));
            return terminal.Fail(ExitCodeOf(e), message);
        }
    }

    private async Task<RevertPlan> PlanAsync(DEngineClient client, ParseResult parsed, CancellationToken cancellationToken)
    {
        KeyRange keys = KeyRange.Prefix(parsed.GetValue(_prefix) ?? "");
        RestorePoint point = new() { Revision = parsed.GetValue(_revision), At = parsed.GetValue(_at), History = parsed.GetValue(_history) };
        if (parsed.GetValue(_from) is null)
        {
            return await (point.At is { } time
                ? client.PlanRevertAsync(keys, time, cancellationToken)
                : client.PlanRevertAsync(keys, point.Revision!.Value, cancellationToken))
                .ConfigureAwait(false);
        }

        using ArchiveTask task = new(terminal);
        using BackupArchive archive = ArchiveFactory.Open(parsed, task);
        task.BeginBar("reading the archive");
        return task.Wait(client.PlanRevertAsync(keys, archive, point, task, task.Interrupted));
    }

    private RevertReport ReportOf(ParseResult parsed, RevertPlan plan)
    {
        string revert = $"dengine revert {(parsed.GetValue(_prefix) is { } prefix ? $"--prefix {ScreenText.Quote(prefix)}" : "--all")}";
        string key = KeyOption.Read(parsed) is { } keyFile
            ? $" --archive-key {ScreenText.Quote(keyFile)}{UnencryptedOption.Repeat(parsed)}"
            : "";
        string source = parsed.GetValue(_from) is { } location ? $" --from {ScreenText.Quote(location)}{key} --lineage {plan.ArchiveHistory}" : "";
        return new RevertReport(terminal, _options.IsJson(parsed), plan,
            $"{revert} --revision {plan.Revision}{source}", $"{revert} --revision {plan.UndoRevision}");
    }

    private Task<bool> AskAsync(RevertPlan plan, CancellationToken cancellationToken) =>
        Confirmation.AskAsync(terminal, $"Change {RevertReport.Keys(plan.Count)}?", cancellationToken);

    private async Task<RevertResult> ApplyAsync(RevertPlan plan, RevertReport report, CancellationToken cancellationToken)
    {
        using ProgressBar? bar = plan.IsAtomic || !terminal.IsErrorScreen
            ? null
            : new ProgressBar(terminal.Error, $"reverting {RevertReport.Keys(plan.Count)}", plan.Count);
        plan.OnProgress = progress => bar?.Show(progress.Reverted + progress.Conflicts);
        return await plan.ApplyAsync(report.ShowConflict, cancellationToken).ConfigureAwait(false);
    }
}
