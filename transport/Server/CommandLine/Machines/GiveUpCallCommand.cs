using System.CommandLine;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.Machines;

/// <summary>Implements <c>machine give-up NAME KEY</c>, which ends a pending external call with an unknown outcome.</summary>
internal sealed class GiveUpCallCommand(Terminal terminal) : MachineAdminCommand(terminal, "/machines/give-up")
{
    private readonly Argument<string> _key = new("KEY") { Description = "The key of the external call, as listed by `dengine machine show`" };

    protected override Command Define() =>
        new("give-up", "Stop retrying a pending external call; the service is told that its outcome is unknown") { Name, _key };

    protected override MachineAdminRequest CreateRequest(ParseResult parsed) => new(parsed.GetValue(Name)!, Key: parsed.GetValue(_key));

    protected override int Show(ParseResult parsed, byte[] body)
    {
        (string? name, string key) = (parsed.GetValue(Name), ScreenText.Quote(parsed.GetRequiredValue(_key)));
        return HasChanged(body)
            ? PrintLine($"{name} gave up the external call {key}. The call may still have taken effect")
            : Terminal.Fail(ExitCode.No, $"{name} has no pending external call {key}; "
                + $"`dengine machine show {name}` lists its pending calls. It also lists finished calls whose results the service failed to apply; "
                + "for those, use `dengine machine retry` or `dengine machine drop`");
    }

    protected override int ExitCodeOf(byte[] body) => HasChanged(body) ? ExitCode.Done : ExitCode.No;
}
