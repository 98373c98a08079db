namespace DEngine.Core.Tests.PropertyTests;

internal static class Thrown
{
    /// <summary>The exception of that type which an action throws; null: it throws none. Any other exception fails the test.</summary>
    public static TException? By<TException>(Action action)
        where TException : Exception
    {
        try
        {
            action();
            return null;
        }
        catch (TException thrown)
        {
            return thrown;
        }
    }
}
