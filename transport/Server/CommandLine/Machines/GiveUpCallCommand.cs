using System.CommandLine;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.Machines;

/// <summary><c>machine give-up NAME KEY</c>: ends a pending call as unknown.</summary>
internal sealed class GiveUpCallCommand(Terminal terminal) : MachineOrderCommand(terminal, "/machines/give-up")
{
    private readonly Argument<string> _key = new("KEY") { Description = "The call, as `dengine machine show` lists it" };

    protected override Command Define() => new("give-up", "Stop trying a pending call; the service is told that its outcome is unknown") { Name, _key };

    protected override MachineOrder OrderOf(ParseResult parsed) => new(parsed.GetValue(Name)!, Key: parsed.GetValue(_key));

    protected override int Show(ParseResult parsed, byte[] body)
    {
        (string? name, string key) = (parsed.GetValue(Name), ScreenText.Quote(parsed.GetRequiredValue(_key)));
        return HasChanged(body)
            ? Say($"{name} has given up the call {key}. It may have happened all the same")
            : Terminal.Fail(ExitCode.No, $"{name} has no pending call {key}; `dengine machine show {name}` lists those that it has, and failed results, which need `retry` or `drop`");
    }

    protected override int Judge(byte[] body) => HasChanged(body) ? ExitCode.Done : ExitCode.No;
}
