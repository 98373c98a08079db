using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace DEngine.Threads;

/// <summary>A suspended <c>async Call</c> method.</summary>
internal interface ICallMethod;

/// <summary>The async method builder for an <c>async Call</c> method. A method that never suspends allocates nothing.</summary>
[SuppressMessage("Performance", "CA1822", Justification = "The compiler calls instance members.")]
internal struct CallBuilder<T>
{
    private CallSource<T>? _source;
    private T _result;

    public readonly Call<T> Task => _source?.Call ?? new Call<T>(_result);

    public static CallBuilder<T> Create() => default;

    /// <summary>Starts the method through .NET's builder, which keeps the method's changes to the execution context from flowing back to its caller.</summary>
    public readonly void Start<TMachine>(ref TMachine machine)
        where TMachine : IAsyncStateMachine => default(AsyncTaskMethodBuilder).Start(ref machine);

    public readonly void SetStateMachine(IAsyncStateMachine machine)
    {
    }

    public void SetResult(T result)
    {
        if (_source is null) _result = result;
        else _source.Complete(result);
    }

    public void SetException(Exception error) => (_source ??= new CallSource<T>()).Fail(error);

    public void AwaitOnCompleted<TAwaiter, TMachine>(ref TAwaiter awaiter, ref TMachine machine)
        where TAwaiter : INotifyCompletion
        where TMachine : IAsyncStateMachine => awaiter.OnCompleted(Suspend(ref machine));

    public void AwaitUnsafeOnCompleted<TAwaiter, TMachine>(ref TAwaiter awaiter, ref TMachine machine)
        where TAwaiter : ICriticalNotifyCompletion
        where TMachine : IAsyncStateMachine => awaiter.UnsafeOnCompleted(Suspend(ref machine));

    private Action Suspend<TMachine>(ref TMachine machine)
        where TMachine : IAsyncStateMachine
    {
        if (_source is not Method<TMachine> method)
        {
            // This builder is part of the state machine, so set the source before the state machine is copied.
            _source = method = new Method<TMachine>();
            method.Machine = machine;
        }

        method.Context = ExecutionContext.Capture();
        return method.Resume;
    }

    private sealed class Method<TMachine> : CallSource<T>, ICallMethod
        where TMachine : IAsyncStateMachine
    {
        public TMachine Machine = default!;

        public ExecutionContext? Context { get; set; }

        public Action Resume => field ??= Run;

        private void Run()
        {
            if (Context is null) Machine.MoveNext();
            else ExecutionContext.Run(Context, static method => ((Method<TMachine>)method!).Machine.MoveNext(), this);
        }
    }
}
