//! A pass names a thread outside the hosts that works for one, and no thread that only shares a lock.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex, RwLock, mpsc};
use std::thread;
use std::time::Duration;

use rumormill_hosts::probes::{check, check_script};
use rumormill_hosts::{Budget, Test};
use tokio::sync::oneshot;

use crate::emulator::skip_under_emulator;
use crate::{SECOND, assert_says, new_test};

const WARNING: &str = "warning: script hands work to a thread that was started outside it";

/// The reason why [`await_call`] would never return under an emulator.
const FOREIGN_CALLS: &str = "/proc shows the system calls of the emulator";

/// The system call that the C library makes for `epoll_wait`.
#[cfg(target_arch = "x86_64")]
const EPOLL_CALL: libc::c_long = libc::SYS_epoll_wait;
#[cfg(target_arch = "aarch64")]
const EPOLL_CALL: libc::c_long = libc::SYS_epoll_pwait;

/// Runs some code in a script, and returns the notes of its pass.
fn run(name: &str, code: impl Fn() + Send + Sync + 'static) -> String {
    let test = Test::new(name, |sim| _ = sim.host("db", async || Ok(())));
    let script = async move |_| {
        code();
        Ok(())
    };
    check_script(test, script).expect("the script passes").concat()
}

/// Returns the id that Linux gives the calling thread.
fn find_thread_id() -> String {
    let link = std::fs::read_link("/proc/thread-self").expect("Linux has this link");
    link.file_name().expect("it ends with the id").to_string_lossy().into_owned()
}

/// Returns once a thread is blocked in a system call, other than for a `Mutex` of std. It neither waits on a
/// futex nor reads the clock.
fn await_call(thread_id: &str, number: libc::c_long) {
    loop {
        let call = std::fs::read_to_string(format!("/proc/self/task/{thread_id}/syscall")).expect("it lives");
        let fields: Vec<_> = call.split(' ').collect();
        if fields[0] == number.to_string() && fields[3] != "0x2" {
            return;
        }
        thread::yield_now();
    }
}

fn await_sleep(thread_id: &str) {
    await_call(thread_id, libc::SYS_futex);
}

/// Starts a thread, and returns its id.
fn spawn(work: impl FnOnce() + Send + 'static) -> String {
    let (sender, id) = mpsc::channel();
    thread::spawn(move || {
        _ = sender.send(find_thread_id());
        work();
    });
    id.recv().expect("the thread starts")
}

fn spin_until(flag: &AtomicBool) {
    while !flag.load(Ordering::Acquire) {
        thread::yield_now();
    }
}

#[test]
fn a_search_names_the_pool_for_which_a_host_waits() {
    if skip_under_emulator(FOREIGN_CALLS) {
        return;
    }

    let (jobs, queue) = mpsc::channel::<mpsc::Sender<()>>();
    await_sleep(&spawn(move || {
        for done in queue {
            _ = done.send(());
        }
    }));

    let test = new_test("pool", move |sim| {
        let jobs = jobs.clone();
        sim.host("db", async || Ok(())).eventually(async move |()| {
            let (done, result) = mpsc::channel();
            jobs.send(done)?;
            Ok(tokio::task::spawn_blocking(move || result.recv()).await??)
        });
    });
    let note = check(test.seed(1), Budget::Cases(1)).unwrap();
    assert_says(Some(&note), &["warning: db hands work to a thread", "hosts::outside_threads::"]);
}

#[test]
fn a_thread_that_a_host_only_wakes_is_named() {
    if skip_under_emulator(FOREIGN_CALLS) {
        return;
    }

    let shared = Arc::new((Mutex::new(false), Condvar::new(), AtomicBool::new(false)));
    let of_worker = Arc::clone(&shared);
    await_sleep(&spawn(move || {
        let (has_job, arrival, is_done) = &*of_worker;
        drop(arrival.wait_while(has_job.lock().unwrap(), |has_job| !*has_job));
        is_done.store(true, Ordering::Release);
    }));

    let notes = run("woken", move || {
        let (has_job, arrival, is_done) = &*shared;
        *has_job.lock().unwrap() = true;
        arrival.notify_one();
        spin_until(is_done);
    });
    assert_says(Some(&notes), &[WARNING]);
}

#[test]
fn a_thread_that_polls_for_work_is_named_when_it_wakes_a_host() {
    if skip_under_emulator(FOREIGN_CALLS) {
        return;
    }

    let (jobs, queue) = mpsc::channel::<(String, mpsc::Sender<()>)>();
    thread::spawn(move || {
        let (host, done) = loop {
            match queue.try_recv() {
                Ok(job) => break job,
                Err(_) => thread::sleep(Duration::from_millis(1)),
            }
        };
        await_sleep(&host);
        done.send(()).unwrap();
    });

    let notes = run("polling", move || {
        let (done, result) = mpsc::channel();
        jobs.send((find_thread_id(), done)).unwrap();
        result.recv().unwrap();
    });
    assert_says(Some(&notes), &[WARNING]);
}

#[test]
fn a_runtime_outside_the_hosts_is_named() {
    if skip_under_emulator(FOREIGN_CALLS) {
        return;
    }

    let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build().unwrap();
    let handle = runtime.handle().clone();
    await_call(&spawn(move || runtime.block_on(std::future::pending())), EPOLL_CALL);

    assert_says(Some(&run("runtime", move || drop(handle.spawn(async {})))), &[WARNING]);
}

#[test]
fn a_contended_lock_is_not_named() {
    if skip_under_emulator(FOREIGN_CALLS) {
        return;
    }

    static LOCK: RwLock<()> = RwLock::new(());
    static HOST: Mutex<String> = Mutex::new(String::new());
    static HOST_HAS_LOCK: AtomicBool = AtomicBool::new(false);
    static THREAD_HAS_LOCK: AtomicBool = AtomicBool::new(false);

    // First the thread waits for the host, and then the host for the thread.
    let thread_id = spawn(|| {
        spin_until(&HOST_HAS_LOCK);
        let _guard = LOCK.write().unwrap();
        THREAD_HAS_LOCK.store(true, Ordering::Release);
        await_sleep(&HOST.lock().unwrap());
    });
    let notes = run("lock", move || {
        *HOST.lock().unwrap() = find_thread_id();
        let guard = LOCK.write().unwrap();
        HOST_HAS_LOCK.store(true, Ordering::Release);
        await_sleep(&thread_id);
        drop(guard);
        spin_until(&THREAD_HAS_LOCK);
        drop(LOCK.read());
    });
    assert_eq!(notes, "");
}

/// Returns the report of a test whose step awaits a thread that needs some real time for each job.
fn await_slow_thread(
    name: &str,
    submit: impl Fn(oneshot::Sender<()>) + Clone + Send + Sync + 'static,
) -> String {
    let test = new_test(name, move |sim| {
        let submit = submit.clone();
        sim.host("db", async || Ok(())).timeout(SECOND).step("work", async move |(), _| {
            let (reply, answer) = oneshot::channel();
            submit(reply);
            Ok(answer.await?)
        });
    });
    let report = check(test.seed(1), Budget::Cases(2)).unwrap_or_else(|report| report.to_string());
    assert!(!std::fs::exists(format!("host-failures/{name}")).expect("the disk works"), "{report}");
    report
}

#[test]
fn awaiting_a_slow_thread_is_refused_and_saves_no_failure() {
    if skip_under_emulator(FOREIGN_CALLS) {
        return;
    }

    let (jobs, queue) = mpsc::channel::<oneshot::Sender<()>>();
    await_sleep(&spawn(move || {
        for reply in queue.iter().filter(|reply| !reply.is_closed()) {
            thread::sleep(SECOND / 20);
            _ = reply.send(());
        }
    }));
    let report = await_slow_thread("slow-pool", move |reply| _ = jobs.send(reply));
    assert_says(Some(&report), &["REFUSED  db", "a thread that was started outside it"]);

    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let handle = runtime.handle().clone();
    await_call(&spawn(move || runtime.block_on(std::future::pending())), EPOLL_CALL);
    let report = await_slow_thread("slow-runtime", move |reply| {
        handle.spawn(async {
            tokio::time::sleep(SECOND / 20).await;
            reply.send(())
        });
    });
    assert_says(Some(&report), &["REFUSED  db", "a thread that was started outside it"]);
}

#[test]
fn a_pool_changes_no_real_file_for_a_host_but_still_does_for_others() {
    if skip_under_emulator(FOREIGN_CALLS) {
        return;
    }

    let path = crate::create_real_folder("pool-file").join("id");
    let (jobs, queue) = mpsc::channel::<(&str, mpsc::Sender<()>)>();
    let of_pool = path.clone();
    let pool = spawn(move || {
        for (text, done) in queue {
            _ = std::fs::write(&of_pool, text);
            _ = std::os::unix::fs::symlink(text, of_pool.with_file_name("link"));
            _ = done.send(());
        }
    });
    let write = move |text| {
        let (done, wait) = mpsc::channel();
        _ = jobs.send((text, done));
        _ = wait.recv();
    };

    await_sleep(&pool);
    let of_script = write.clone();
    let test = Test::new("pool-file", |sim| _ = sim.host("db", async || Ok(())));
    let report = check_script(test, async move |_| {
        of_script("from a host");
        Ok(())
    });
    assert_says(Some(&report.unwrap_err().to_string()), &["REFUSED  script lets a thread", "pool-file/id"]);
    assert!(!path.exists() && !path.with_file_name("link").is_symlink());

    await_sleep(&pool);
    write("from the test");
    assert_eq!(std::fs::read_to_string(&path).unwrap(), "from the test");
}
