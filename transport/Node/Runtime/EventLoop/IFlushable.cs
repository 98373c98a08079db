namespace DEngine.Runtime.EventLoop;

/// <summary>Has gathered something to send during a pass of the loop.</summary>
internal interface IFlushable
{
    void Flush();
}
