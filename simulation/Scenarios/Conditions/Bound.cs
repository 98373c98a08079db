using System.Globalization;

namespace DEngine.Simulation.Scenarios.Conditions;

/// <summary>How two numbers compare.</summary>
internal enum ConditionComparison : byte
{
    Equal,
    AtLeast,
    AtMost,
}

/// <summary>A constraint on a number, such as <c>&gt;= 3</c>.</summary>
internal readonly record struct Bound(ConditionComparison Comparison, long Value)
{
    public bool Allows(long number) => Comparison switch
    {
        ConditionComparison.AtLeast => number >= Value,
        ConditionComparison.AtMost => number <= Value,
        _ => number == Value,
    };

    public override string ToString()
    {
        string value = Value.ToString(CultureInfo.InvariantCulture);
        return Comparison switch
        {
            ConditionComparison.AtLeast => $">= {value}",
            ConditionComparison.AtMost => $"<= {value}",
            _ => value,
        };
    }
}
