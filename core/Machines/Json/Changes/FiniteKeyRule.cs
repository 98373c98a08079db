using System.Globalization;

namespace DEngine.Core.StateMachine.Json;

/// <summary>For a dictionary's key of type double, float or Half. JSON has names for NaN and the infinities only as values.</summary>
internal sealed class FiniteKeyRule : ValueRule
{
    protected override Faults CheckChanged(object value, object? before, int depth) =>
        double.IsFinite(value is Half half ? (double)half : Convert.ToDouble(value, CultureInfo.InvariantCulture))
            ? default : Faults.Of(" has a key that is NaN or infinite");
}
