using System.Globalization;
using System.Text;
using DEngine.Simulation.Scenarios.Steps;

namespace DEngine.Simulation.Shrinking.Passes;

/// <summary>Produces rounder alternatives to randomly generated numbers.</summary>
internal static class Rounding
{
    private const int DigitsMax = 2;

    /// <summary>Returns the time rounded to one significant digit, and then to two. Returns nothing for a zero or infinite duration.</summary>
    public static IEnumerable<TimeSpan> Of(TimeSpan time)
    {
        if (time >= Lasting.Forever || time <= TimeSpan.Zero) yield break;
        for (int digits = 1; digits <= DigitsMax; digits++) yield return new TimeSpan((long)ToDigits(time.Ticks, digits));
    }

    /// <summary>Returns alternatives to a number: the smallest allowed values, the number with fewer significant digits, half of it, and one less.</summary>
    public static IEnumerable<long> Smaller(long number, long smallest)
    {
        for (long small = smallest; small < Math.Min(number, smallest + 3); small++) yield return small;
        for (int digits = 1; digits <= DigitsMax; digits++)
        {
            double round = ToDigits(number, digits);
            if (round < long.MaxValue && (long)round >= smallest) yield return (long)round;
        }

        if (number / 2 > smallest) yield return number / 2;
        if (number - 1 > smallest) yield return number - 1;
    }

    /// <summary>Rounds a number to the given number of significant digits.</summary>
    public static double ToDigits(double number, int digits)
    {
        if (number == 0) return 0;
        double unit = Math.Pow(10, Math.Floor(Math.Log10(Math.Abs(number))) - digits + 1);
        double round = unit >= 1 ? Math.Round(number / unit) * unit : Math.Round(number / unit) / Math.Round(1 / unit);
        return round;
    }

    /// <summary>Rounds every number in a text to the given number of significant digits.</summary>
    public static string InText(string text, int digits)
    {
        var rounded = new StringBuilder();
        for (int at = 0; at < text.Length;)
        {
            int end = at;
            while (end < text.Length && (char.IsAsciiDigit(text[end]) || IsPoint(text, end))) end++;
            if (end == at) rounded.Append(text[at++]);
            else rounded.Append(Round(text.AsSpan(at, end - at), digits));
            at = Math.Max(at, end);
        }

        return rounded.ToString();
    }

    /// <summary>Returns whether the character is a decimal point between two digits. The two dots of a range are adjacent, so they do not match.</summary>
    private static bool IsPoint(string text, int at) =>
        text[at] == '.' && at > 0 && at + 1 < text.Length && char.IsAsciiDigit(text[at - 1]) && char.IsAsciiDigit(text[at + 1]);

    private static string Round(ReadOnlySpan<char> number, int digits)
    {
        double value = double.Parse(number, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture);
        return ((decimal)ToDigits(value, digits)).ToString("0.##########", CultureInfo.InvariantCulture);
    }
}
