using System.Globalization;

namespace DEngine.Core.StateMachine.Json;

/// <summary>Checks that a dictionary key of type double, float or Half is finite. JSON can represent NaN and the infinities only as values.</summary>
internal sealed class FiniteKeyRule : ValueRule
{
    protected override Faults CheckChanged(object value, object? before, int depth) =>
        double.IsFinite(value is Half half ? (double)half : Convert.ToDouble(value, CultureInfo.InvariantCulture))
            ? default : Faults.Of(" has a key that is NaN or infinite");
}
