using System.CommandLine;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.Machines;

/// <summary>
/// The base class of admin requests for timers and call results that have thrown an exception. The arguments are <c>NAME (INDEX | --all)</c>.
/// </summary>
internal abstract class FailedWorkCommand(Terminal terminal, string verb, string description) : MachineAdminCommand(terminal, $"/machines/{verb}")
{
    private readonly Option<bool> _all = new("--all") { Description = "All failed timers and call results, oldest first" };
    private readonly Argument<long?> _index = new("INDEX")
    {
        Description = "The index of the failed timer or call result, as listed by `dengine machine show`",
        Arity = ArgumentArity.ZeroOrOne,
        CustomParser = WholeNumber.OptionalFrom(1L),
    };

    protected override Command Define()
    {
        Command command = new(verb, description) { Name, _index, _all };
        command.Validators.Add(result =>
        {
            if (result.GetResult(_index) is { Tokens.Count: > 0 } == result.GetValue(_all)) result.AddError($"{verb}: specify either INDEX or --all");
        });
        return command;
    }

    protected override MachineAdminRequest CreateRequest(ParseResult parsed) =>
        new(parsed.GetValue(Name)!, Index: parsed.GetValue(_index), All: parsed.GetValue(_all));

    protected int FailForNone(ParseResult parsed) => Terminal.Fail(ExitCode.No, parsed.GetValue(_index) is { } index
        ? $"{parsed.GetValue(Name)} has no failed timer or call result with index {index}; `dengine machine show {parsed.GetValue(Name)}` lists the failed ones"
        : $"{parsed.GetValue(Name)} has no failed timers or call results");
}

/// <summary>Implements <c>machine retry</c>.</summary>
internal sealed class RetryFailedCommand(Terminal terminal)
    : FailedWorkCommand(terminal, "retry", "Retry a failed timer or external call result; exit code 1 if it fails again")
{
    protected override int Show(ParseResult parsed, byte[] body) => ParseResponse(body) switch
    {
        { Succeeded: 0, FailedAgain: 0 } => FailForNone(parsed),
        { FailedAgain: 0 } response => PrintLine($"{parsed.GetValue(Name)} applied {response.Succeeded} of its failed timers and call results"),
        var response => Terminal.Fail(ExitCode.No,
            $"{parsed.GetValue(Name)} applied {response.Succeeded} of its failed timers and call results, and {response.FailedAgain} failed again. "
            + $"`dengine machine log {parsed.GetValue(Name)}` shows why each one failed, and its new index, "
            + "which you can pass to `dengine machine retry` or `dengine machine drop`. "
            + $"A fix in a new version of the service takes effect only after `dengine machine raise {parsed.GetValue(Name)}`"),
    };

    protected override int ExitCodeOf(byte[] body) => ParseResponse(body) is { Succeeded: > 0, FailedAgain: 0 } ? ExitCode.Done : ExitCode.No;
}

/// <summary>Implements <c>machine drop</c>.</summary>
internal sealed class DropFailedCommand(Terminal terminal)
    : FailedWorkCommand(terminal, "drop", "Discard a failed timer or external call result; the service never receives it")
{
    protected override int Show(ParseResult parsed, byte[] body) =>
        ParseResponse(body).Dropped is > 0 and var dropped
            ? PrintLine($"{parsed.GetValue(Name)} dropped {dropped} of its failed timers and call results")
            : FailForNone(parsed);

    protected override int ExitCodeOf(byte[] body) => ParseResponse(body).Dropped > 0 ? ExitCode.Done : ExitCode.No;
}
