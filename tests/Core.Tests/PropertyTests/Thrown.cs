namespace DEngine.Core.Tests.PropertyTests;

internal static class Thrown
{
    /// <summary>Returns the exception of this type that an action throws, or null if it throws none. Any other exception fails the test.</summary>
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
