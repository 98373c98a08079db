using Microsoft.CodeAnalysis;

namespace DEngine.Analyzers.Determinism;

/// <summary>The calls that lead from an entry point to a member. A long path keeps only its two ends, so each step costs the same.</summary>
internal sealed class CallPath
{
    private const int StepsMax = 8;

    private readonly string _entryPoint;
    private readonly string[] _steps;

    public CallPath(IMethodSymbol entryPoint)
        : this(entryPoint.ShortName(), [])
    {
    }

    private CallPath(string entryPoint, string[] steps) => (_entryPoint, _steps) = (entryPoint, steps);

    public CallPath Then(ISymbol member)
    {
        const int Kept = StepsMax / 2;
        string[] before = _steps.Length < StepsMax ? _steps : [.. _steps.Take(Kept), "...", .. _steps.Skip(Kept + 2)];
        return new CallPath(_entryPoint, [.. before, member.ShortName()]);
    }

    public override string ToString() =>
        _steps.Length == 0 ? $"Every node runs {_entryPoint}" : $"{_entryPoint} reaches it through {string.Join(" > ", _steps)}";
}
