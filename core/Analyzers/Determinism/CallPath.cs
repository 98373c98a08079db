using Microsoft.CodeAnalysis;

namespace DEngine.Analyzers.Determinism;

/// <summary>The calls that lead from an entry point to a member. A long path keeps only its two ends, so each step costs the same.</summary>
internal sealed class CallPath
{
    private const int StepsMax = 8;

    private readonly string _entryPoint;
    private readonly Purpose _purpose;
    private readonly string[] _steps;

    public CallPath(IMethodSymbol entryPoint, Purpose purpose)
        : this(entryPoint.ShortName(), purpose, [])
    {
    }

    private CallPath(string entryPoint, Purpose purpose, string[] steps) => (_entryPoint, _purpose, _steps) = (entryPoint, purpose, steps);

    public CallPath Then(ISymbol member)
    {
        const int Kept = StepsMax / 2;
        string[] before = _steps.Length < StepsMax ? _steps : [.. _steps.Take(Kept), "...", .. _steps.Skip(Kept + 2)];
        return new CallPath(_entryPoint, _purpose, [.. before, member.ShortName()]);
    }

    public override string ToString() => (_purpose, _steps.Length) switch
    {
        (Purpose.Command, 0) => $"Every node runs {_entryPoint}",
        (Purpose.Query, 0) => $"Any node may run {_entryPoint}",
        (Purpose.Saving, 0) => $"Nodes serialize and compare {_entryPoint}",
        (Purpose.Saving, _) => $"Nodes serialize and compare {_entryPoint}, which reaches it through {string.Join(" > ", _steps)}",
        _ => $"{_entryPoint} reaches it through {string.Join(" > ", _steps)}",
    };
}
